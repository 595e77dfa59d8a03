/** Keeps a blocked person from getting a password in a team. Call these only after the access review has allowed the request. */
import type { Deps } from '../../core/deps.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { isFresh } from '../../core/time-limit.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import { BLOCK_SETTLES_MS, nameBlock, readBlock } from './block.ts'
import type { Holder } from './member.ts'
import { teamCredential } from './names.ts'

/** Fails with `person_blocked` if the holder has a block. It also fails if the block cannot be read. */
export async function checkBlock(
  kube: Pick<Kube, 'getConfigMap'>,
  { team, teamSecret, person }: Holder,
  options: KubeCallOptions,
): Promise<Result<undefined>> {
  const { namespace = '' } = teamSecret.metadata
  const configMap = nameBlock(person)
  const read = await kube.getConfigMap(namespace, configMap, options)
  if (!read.ok)
    return read.failure.reason === 'kube_forbidden' ? fail({ ...read.failure, isForBlock: true }) : read
  if (!read.value) return ok(undefined)
  // The reason is for administrators.
  const { by, at } = readBlock(read.value)
  return fail({ reason: 'person_blocked', name: teamCredential(team), person, namespace, configMap, by, at })
}

/**
 * Checks again after the write of a slow request, which `kubectl revoke --block` may have missed: see
 * `BLOCK_SETTLES_MS`. After a failure, the caller must withhold the stored password. `startedAt` precedes the first check.
 */
export async function recheckBlock(
  { kube, deps }: { readonly kube: Pick<Kube, 'getConfigMap'>; readonly deps: Pick<Deps, 'now'> },
  holder: Holder,
  startedAt: number,
  options: KubeCallOptions,
): Promise<Result<undefined>> {
  if (isFresh(startedAt, BLOCK_SETTLES_MS, deps.now())) return ok(undefined)
  const checked = await checkBlock(kube, holder, options)
  return checked.ok ? checked : fail({ reason: 'password_withheld', name: teamCredential(holder.team) })
}
