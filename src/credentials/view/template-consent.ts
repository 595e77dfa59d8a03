/**
 * Shows the consent of a CredentialTemplate as if its Secret had the annotation. These Secrets must never be written
 * back: a stored copy would outlast the annotation of the template.
 */
import type { KubeFailure } from '../../core/failure.ts'
import { ok, type Result } from '../../core/result.ts'
import type { Kube, KubeCallOptions, KubeListOptions, WatchEvent } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import type { CredentialTemplate, StoredSecret } from '../../k8s/objects.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../naming.ts'
import { DELIVER_TO, findConsentingTemplate, readDeliverTo, readTemplateConsent } from '../secret/consent.ts'

type TemplateReader = Pick<Kube, 'getCredentialTemplate' | 'listCredentialTemplates'>
type SecretEvent = WatchEvent<StoredSecret>

/**
 * Returns the Secret with the `deliver-to` annotation of its CredentialTemplate. It reads the template only if one owns
 * the Secret and the Secret lacks that annotation.
 */
export async function withTemplateConsent(
  kube: TemplateReader,
  secret: StoredSecret,
  options: KubeCallOptions,
): Promise<Result<StoredSecret, KubeFailure>> {
  // The name in an owner reference can be any text.
  const name = credentialNamedBy(secret.metadata.name)
  if (name === undefined || !findConsentingTemplate(secret)) return ok(secret)
  const template = await kube.getCredentialTemplate(secret.metadata.namespace ?? '', name, options)
  return template.ok ? ok(annotated(secret, template.value)) : template
}

/**
 * Wraps gets, lists and watches so that their Secrets show the consent of their templates. A change of a template alone
 * causes no event.
 */
export function showingTemplateConsent<T extends Pick<Kube, 'getSecret' | 'listSecrets' | 'watchSecrets'>>(
  secrets: T,
  kube: TemplateReader,
): T {
  const getSecret: Kube['getSecret'] = async (namespace, name, options = {}) => {
    const read = await secrets.getSecret(namespace, name, options)
    return read.ok && read.value ? withTemplateConsent(kube, read.value, options) : read
  }

  /** The templates that name a Login. They are kept until the last page of a list, so that its pages share one read. */
  let known: Awaited<ReturnType<typeof listAnnotatedTemplates>> | undefined

  const listSecrets: Kube['listSecrets'] = async (namespace, options) => {
    const page = await secrets.listSecrets(namespace, options)
    if (!page.ok) return page
    const isNeeded = page.value.items.some(findConsentingTemplate)
    const templates = known ?? (isNeeded ? await listAnnotatedTemplates(kube, namespace, options) : undefined)
    known = page.value.continue === undefined ? undefined : templates
    if (templates === undefined) return page
    if (!templates.ok) return templates
    const items = page.value.items.map((secret) =>
      annotated(secret, templates.value.get(`${secret.metadata.namespace}/${secret.metadata.name}`)),
    )
    return ok({ ...page.value, items })
  }

  const watchSecrets: Kube['watchSecrets'] = async (namespace, options) => {
    const events = await secrets.watchSecrets(namespace, options)
    return events.ok ? ok(annotateEvents(kube, events.value, { signal: options.signal })) : events
  }

  return { ...secrets, getSecret, listSecrets, watchSecrets }
}

/** Lists the templates that name a Login, keyed by the namespace and name of their Secrets. */
async function listAnnotatedTemplates(
  kube: TemplateReader,
  namespace: string | undefined,
  { signal }: KubeCallOptions,
) {
  const list = (page: KubeListOptions) => kube.listCredentialTemplates(namespace, page)
  const listed = await listAll(list, { ...(signal && { signal }) }, ({ metadata }) =>
    readDeliverTo({ metadata }) === undefined
      ? undefined
      : ([`${metadata.namespace}/${metadata.name}${SECRET_SUFFIX}`, { metadata }] as const),
  )
  return listed.ok ? ok(new Map<string, CredentialTemplate>(listed.value)) : listed
}

/**
 * Adds the consent of its template to the Secret of each event. A failed read closes the watch, because an event
 * without the Login would tell the caller that consent was withdrawn.
 */
async function* annotateEvents(
  kube: TemplateReader,
  events: AsyncIterable<SecretEvent>,
  options: KubeCallOptions,
): AsyncGenerator<SecretEvent> {
  for await (const event of events) {
    if (event.type === 'ERROR' || event.type === 'BOOKMARK') {
      yield event
      continue
    }
    const secret = await withTemplateConsent(kube, event.object, options)
    if (!secret.ok) return yield { type: 'ERROR', failure: secret.failure }
    yield { type: event.type, object: secret.value }
  }
}

function annotated(secret: StoredSecret, template: CredentialTemplate | undefined): StoredSecret {
  const login = readTemplateConsent(secret, template)
  if (login === undefined) return secret
  const annotations = { ...secret.metadata.annotations, [DELIVER_TO]: login }
  return { ...secret, metadata: { ...secret.metadata, annotations } }
}
