/** Finds overdue passwords, using one cluster-wide list or, failing that, one list per selected namespace. */
import type { Deps } from '../../core/deps.ts'
import { EXPIRES_LABEL } from '../../core/labels.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { isFresh } from '../../core/time-limit.ts'
import { isForbidden, lacksPermission } from '../../k8s/forbidden-reads.ts'
import type { Kube, KubeListOptions } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import type { Target } from '../account.ts'
import { BINDING, inNamespaces } from '../chosen-namespaces.ts'
import { credentialNamedBy } from '../naming.ts'
import { hasPassed, readExpiryTime } from '../secret/expiry-time.ts'

type Listed = Result<readonly Target[]>

/** The scope of a cluster-wide list, used in place of a namespace. */
const ALL = ''
/** The longest time between two attempts at a forbidden list. Each attempt adds a line to the cluster's audit log. */
const MAX_QUIET_MS = 60_000
/**
 * How long a successful cluster-wide list proves that the next scan can find every account. The timer starts a scan
 * every three seconds.
 */
const PROOF_MS = 5000

export function createOverdueSearch(kube: Kube, now: Deps['now']) {
  /** The namespaces that the mint service is not permitted to list: since when, and when it last tried. */
  const closed = new Map<string, { readonly since: number; readonly triedAt: number }>()
  /** When the last scan listed the whole cluster. Undefined if it could not. */
  let listedAllAt: number | undefined

  /**
   * Whether to skip a scope because its list was recently denied. A denial is cached for as long as it has already
   * lasted, so a short one causes only a short delay.
   */
  function isQuiet(scope: string): boolean {
    const { since = 0, triedAt = 0 } = closed.get(scope) ?? {}
    return isFresh(triedAt, Math.min(triedAt - since, MAX_QUIET_MS), now())
  }

  /** Lists the overdue passwords in a scope. Returns undefined if the mint service is not permitted to list there. */
  async function listIfOpen(scope: string): Promise<Listed | undefined> {
    if (isQuiet(scope)) return undefined
    const listed = await listOverdue(kube, scope || undefined, now)
    if (scope === ALL) listedAllAt = listed.ok ? now() : undefined
    if (!lacksPermission(listed)) {
      closed.delete(scope)
      return listed
    }
    closed.set(scope, { since: closed.get(scope)?.since ?? now(), triedAt: now() })
    return undefined
  }

  /**
   * Finds the overdue passwords, and returns the result of each list by namespace. Lists that cover the cluster are
   * under "".
   */
  async function find(): Promise<ReadonlyMap<string, Listed>> {
    const wasClosed = closed.has(ALL)
    let all = await listIfOpen(ALL)
    if (all && !isForbidden(all)) return new Map([[ALL, all]])

    const chosen = await kube.namespacesBinding(BINDING)
    if (!chosen.ok) {
      // If the API server denies every call, that reveals nothing about our permissions.
      if (isForbidden(chosen)) closed.delete(ALL)
      return new Map([[ALL, chosen]])
    }
    // The API server has just allowed a call, so it has its rules now. A moment ago it may not have had them.
    if (!wasClosed) all = await listIfOpen(ALL)
    if (all && !isForbidden(all)) return new Map([[ALL, all]])

    const stillChosen = new Set([ALL, ...chosen.value])
    for (const scope of closed.keys()) if (!stillChosen.has(scope)) closed.delete(scope)
    const lists = await inNamespaces(chosen.value, listIfOpen)
    return all ? lists.set(ALL, all) : lists
  }

  /** Checks that `find` covers the account's namespace. Fails with `expiry_unavailable` if it does not. */
  async function covers({ namespace, name }: Target, signal: AbortSignal): Promise<Result<undefined>> {
    if (isFresh(listedAllAt, PROOF_MS, now())) return ok(undefined)

    async function tryList(scope: string): Promise<Result<undefined>> {
      const listed = await kube.listCachedSecrets(scope || undefined, { ...overdueAt(0), signal })
      if (!listed.ok) return listed
      closed.delete(scope)
      return ok(undefined)
    }
    const reject = (why: string) => fail({ reason: 'expiry_unavailable', name, why })

    const all = await tryList(ALL)
    if (!isForbidden(all)) return all
    const chosen = await kube.namespacesBinding(BINDING, { signal })
    if (lacksPermission(chosen) && lacksPermission(all)) return reject(NO_BINDINGS)
    if (!chosen.ok) return chosen
    const listed = chosen.value.includes(namespace) ? await tryList(namespace) : all
    return lacksPermission(listed)
      ? reject(`namespace "${namespace}" needs a RoleBinding that is named ${BINDING} and grants that role`)
      : listed
  }

  return { find, covers }
}

const NO_BINDINGS =
  'mintonce may not list the RoleBindings that choose its namespaces: apply its manifests again'

const overdueAt = (now: number) => ({ labelSelector: `${EXPIRES_LABEL}<${Math.floor(now / 1000) + 1}` })

/** The threshold above which a clock correction counts. A smaller one is only the rounding of the `Date` header. */
const CORRECTION_MS = 1000

/**
 * Lists the overdue passwords, and repeats the list if it shows that the local clock was behind. A new process learns
 * the API server's time from its first list, which may therefore miss some.
 */
async function listOverdue(kube: Kube, namespace: string | undefined, now: Deps['now']): Promise<Listed> {
  const offset = () => kube.serverNow() - now()
  const offsetBefore = offset()
  const listed = await listOverdueOnce(kube, namespace)
  const wasBehind = offset() - offsetBefore > CORRECTION_MS
  return wasBehind ? listOverdueOnce(kube, namespace) : listed
}

/**
 * Lists the overdue passwords from the API server's cache, which spares etcd a scan of all Secrets. The cache does not
 * paginate, so after an error or a timeout this falls back to a paginated list from etcd.
 */
async function listOverdueOnce(kube: Kube, namespace: string | undefined): Promise<Listed> {
  function keep(secret: StoredSecret): Target | undefined {
    const name = credentialNamedBy(secret.metadata.name)
    const isOverdue = name && hasPassed(readExpiryTime(secret), kube.serverNow())
    return isOverdue ? { namespace: secret.metadata.namespace ?? '', name } : undefined
  }
  const from = (list: Kube['listSecrets']) =>
    listAll((page: KubeListOptions) => list(namespace, page), overdueAt(kube.serverNow()), keep)
  const cached = await from(kube.listCachedSecrets)
  const mayBeTooLong = !cached.ok && ['kube_error', 'kube_timeout'].includes(cached.failure.reason)
  return mayBeTooLong ? from(kube.listSecrets) : cached
}
