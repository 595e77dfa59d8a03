/**
 * Lists and caches the cluster's ApplicationDefinitions, and looks them up by application kind, such as `Postgres`. The
 * "rules" of a kind are its parsed `spec.credentials` (`rules.ts`). They are parsed on first use, and an invalid
 * definition affects only its own kind.
 */
import { createShare } from '../core/concurrency.ts'
import type { Deps } from '../core/deps.ts'
import { own, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { isFresh } from '../core/time-limit.ts'
import type { Kube, KubeCallOptions } from '../k8s/kube.ts'
import type { ApplicationDefinition } from '../k8s/objects.ts'
import { parseRules } from './parse.ts'
import type { CredentialRules } from './rules.ts'
import { NO_WEBHOOKS, type Webhooks } from './webhook.ts'

/** The definitions of a cluster, as of one list. */
export interface Definitions {
  /** Every application kind that a definition names, with rules or without. */
  readonly kinds: readonly string[]
  /**
   * The rules of an application kind; undefined when no definition has that kind, or its definition no rules. Fails
   * with `definition_wrong` or `definitions_ambiguous`, for this kind only.
   */
  readonly rulesFor: (kind: string) => Result<CredentialRules | undefined>
  /** `spec.secrets` of a kind: which Secrets a tenant sees. Undefined unless the kind has exactly one definition. */
  readonly secretsOf: (kind: string) => unknown
  /** How the release names of a kind start: `spec.release.prefix` of each of its definitions, or '' for any name. */
  readonly prefixesOf: (kind: string) => readonly string[]
}

export interface DefinitionLookup {
  /** Returns the definitions, from the cache while it is fresh. */
  readonly load: (options?: KubeCallOptions) => Promise<Result<Definitions>>
  /** Lists the definitions without using the cache, for callers that create or delete Secrets. */
  readonly read: (options?: KubeCallOptions) => Promise<Result<Definitions>>
  /** The cached list, if it is fresh. Good for guessing what else to read during `read`. */
  readonly ifCached: () => Definitions | undefined
  /** Whether the last list, however old, was empty. */
  readonly wereNone: () => boolean
}

interface LookupOptions extends Pick<Deps, 'now' | 'keepAlive'> {
  readonly kube: Pick<Kube, 'listDefinitions'>
  readonly maxAgeMs: number
  readonly timeoutMs: number
  /** The client for the webhooks that definitions declare. By default, no webhook is called. */
  readonly webhooks?: Webhooks
}

/**
 * Creates a cache of the definitions. They are cluster-scoped and cannot be looked up by kind, so one list serves all
 * requests for the next `maxAgeMs`. Concurrent callers of `load` share one list, which no single caller's signal can
 * cancel, and a failure is not cached. `load` fails with `caller_gone` for a caller whose `signal` fires before the
 * list arrives.
 */
export function createDefinitionLookup({
  kube,
  now,
  keepAlive,
  maxAgeMs,
  timeoutMs,
  webhooks = NO_WEBHOOKS,
}: LookupOptions): DefinitionLookup {
  let cached: { readonly listedAt: number; readonly definitions: Definitions } | undefined
  const share = createShare<Result<Definitions>>({ now, keepAlive, timeoutMs })

  async function read(options?: KubeCallOptions): Promise<Result<Definitions>> {
    const listedAt = now()
    const listed = await kube.listDefinitions(options)
    if (!listed.ok && listed.failure.reason !== 'kube_not_served') return listed
    const definitions = indexDefinitions(listed.ok ? listed.value : [], webhooks)
    // A newer list may have arrived first.
    if (cached === undefined || ifCached() === undefined || cached.listedAt <= listedAt) {
      cached = { listedAt, definitions }
    }
    return ok(definitions)
  }

  const ifCached = () => (isFresh(cached?.listedAt, maxAgeMs, now()) ? cached?.definitions : undefined)

  return {
    read,
    ifCached,
    wereNone: () => cached?.definitions.kinds.length === 0,
    async load({ signal } = {}) {
      const known = ifCached()
      if (known !== undefined) return ok(known)
      const loaded = await share(() => read(), signal)
      if (loaded !== undefined) return loaded
      return fail(
        signal?.aborted
          ? { reason: 'caller_gone' }
          : { reason: 'kube_timeout', call: 'list ApplicationDefinitions' },
      )
    },
  }
}

export function indexDefinitions(
  definitions: readonly ApplicationDefinition[],
  webhooks: Webhooks,
): Definitions {
  const byKind = Map.groupBy(definitions, ({ spec }) => textAt(spec, 'application', 'kind'))
  const parsed = new Map<string, Result<CredentialRules | undefined>>()
  return {
    kinds: [...byKind.keys()].filter((kind) => kind !== undefined),
    rulesFor(kind) {
      return parsed.getOrInsertComputed(kind, () => rulesOf(kind, byKind.get(kind) ?? [], webhooks))
    },
    secretsOf(kind) {
      const [definition, second] = byKind.get(kind) ?? []
      return definition && !second ? (own(definition.spec, 'secrets') ?? {}) : undefined
    },
    prefixesOf: (kind) => (byKind.get(kind) ?? []).map(({ spec }) => textAt(spec, 'release', 'prefix') ?? ''),
  }
}

/** The kinds that have accounts. A kind with an invalid definition counts, because it may be meant to have some. */
export const listKindsWithAccounts = ({ kinds, rulesFor }: Definitions): readonly string[] =>
  kinds.filter((kind) => {
    const rules = rulesFor(kind)
    return !rules.ok || rules.value !== undefined
  })

function rulesOf(
  kind: string,
  found: readonly ApplicationDefinition[],
  webhooks: Webhooks,
): Result<CredentialRules | undefined> {
  const [definition, second] = found
  if (definition === undefined) return ok(undefined)
  if (second === undefined) return parseRules(definition, webhooks)
  const definitions = found.map(({ metadata }) => metadata.name)
  return fail({ reason: 'definitions_ambiguous', kind, definitions })
}
