/**
 * Tells a missing permission from a temporary 403. A kube-apiserver that has just started returns 403 until it has
 * loaded the RBAC rules. A single 403 therefore does not prove that a permission is missing.
 */
import type { Deps, Log } from '../core/deps.ts'
import { fail, type Result } from '../core/result.ts'
import { isFresh } from '../core/time-limit.ts'
import type { Call, KubeCall } from './call.ts'
import { namespaceOf } from './rejection.ts'

/** How long after the loss of a permission a 403 may still be due to a restart of the API server. */
const DOUBT_MS = 15_000
/** The most permissions to remember. A limit is needed because callers choose the namespaces. */
const MAX_PERMISSIONS = 4096

/** The latest results for one kind of read in one namespace. */
type Permission = { readonly is: 'held' } | { readonly is: 'missing'; readonly lostAt: number | undefined }

/** Whether the call failed with `kube_forbidden`, even if a restart may have caused it. */
export const isForbidden = (result: Result<unknown>): boolean =>
  !result.ok && result.failure.reason === 'kube_forbidden'

/** Whether the call failed with a 403 that callers can treat as intentional and work around. */
export const lacksPermission = (result: Result<unknown>): boolean =>
  !result.ok && result.failure.reason === 'kube_forbidden' && !result.failure.mayBeRestart

/**
 * Returns a wrapper that repeats a read after its first 403. While the permission stays missing, reads are sent once. If the
 * read worked until a moment ago, its failure has `mayBeRestart`.
 */
export function createForbiddenReads(now: Deps['now'], log?: Log): (call: KubeCall) => KubeCall {
  const permissions = new Map<string, Permission>()

  function remember(key: string, permission: Permission): void {
    if (!permissions.has(key) && permissions.size >= MAX_PERMISSIONS) permissions.clear()
    permissions.set(key, permission)
  }

  /** Records a 403, and returns when the permission was lost. Undefined if this process never had it. */
  function rememberMissing(key: string): number | undefined {
    const before = permissions.get(key)
    const lostAt = before?.is === 'held' ? now() : before?.lostAt
    remember(key, { is: 'missing', lostAt })
    return lostAt
  }

  async function repeat(call: KubeCall, read: Call): ReturnType<KubeCall> {
    const answer = await call(read)
    if (wasAllowed(answer))
      log?.('warn', 'kube_refused', { call: read.what, path: read.path, code: 403, message: ONLY_ONCE })
    return answer
  }

  return (call) => async (each) => {
    if (each.method !== 'GET') return call(each)
    const key = keyOf(each)
    const first = await call(each)
    const isNewDenial = isForbidden(first) && permissions.get(key)?.is !== 'missing'
    const answer = isNewDenial ? await repeat(call, each) : first
    if (wasAllowed(answer)) remember(key, { is: 'held' })
    if (answer.ok || answer.failure.reason !== 'kube_forbidden') return answer
    const lostAt = rememberMissing(key)
    return isFresh(lostAt, DOUBT_MS, now()) ? fail({ ...answer.failure, mayBeRestart: true }) : answer
  }
}

const wasAllowed = (answer: Result<unknown>): boolean => answer.ok || answer.failure.reason === 'kube_absent'

/**
 * Returns the key for one kind of read in one namespace. It starts with /apis/GROUP, because two operators can have a
 * kind of the same name.
 */
const keyOf = ({ path, what }: Call): string =>
  `${path.split('/', 3).join('/')} ${what} ${namespaceOf(path) ?? ''}`

const ONLY_ONCE = 'a second try was allowed: the API server may have restarted'
