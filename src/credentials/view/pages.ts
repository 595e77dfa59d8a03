/** Reads a list of Credentials one page at a time, so that its length does not determine the memory that it takes. */
import type { Deps } from '../../core/deps.ts'
import { ok, type Result } from '../../core/result.ts'
import type { Engines } from '../../engines/applied.ts'
import type { Kube, KubeListOptions, Page } from '../../k8s/kube.ts'
import { REST_OF_CHOSEN, visibleSecrets } from '../chosen-namespaces.ts'
import { showingTemplateConsent } from './template-consent.ts'
import { type CredentialView, completeView, readCredential } from './view.ts'

export const PAGE_SIZE = 500

export interface CredentialPage extends Page<CredentialView> {
  /** Whether the list has ended or has reached the caller's limit. Only then is `continue` meant for the caller. */
  readonly isLast: boolean
}

export interface PageReader {
  /** Reads the next page. Call it until a page has `isLast`. */
  readonly read: () => Promise<Result<CredentialPage>>
  readonly warnings: () => readonly string[]
}

interface PageServices {
  readonly kube: Kube
  readonly engines: Engines
  readonly deps: Pick<Deps, 'now'>
}

export function createPageReader(
  { kube, engines, deps: { now } }: PageServices,
  namespace: string | undefined,
  { limit = Number.POSITIVE_INFINITY, continue: start, ...options }: KubeListOptions,
): PageReader {
  const secrets = showingTemplateConsent(visibleSecrets(kube), kube)
  let left = limit
  let next = start
  let firstReadAt: number | undefined

  async function read(): Promise<Result<CredentialPage>> {
    const size = Math.min(left, PAGE_SIZE)
    const page = await secrets.listSecrets(namespace, {
      ...options,
      limit: size,
      ...(next && { continue: next }),
    })
    if (!page.ok) return page
    const { items, ...position } = page.value
    // All pages show the moment of the first one, so they can share any read of an engine since then.
    const maxAgeMs = firstReadAt === undefined ? 0 : Math.max(0, now() - firstReadAt)
    firstReadAt ??= now()
    const checked = await engines.check(
      items.flatMap((secret) => readCredential(secret) ?? []),
      maxAgeMs,
    )
    next = position.continue
    if (next !== REST_OF_CHOSEN) left -= size
    const views = checked.map((each) => completeView(each, kube.serverNow()))
    return ok({ ...position, items: views, isLast: next === undefined || left === 0 })
  }

  return { read, warnings: secrets.warnings }
}
