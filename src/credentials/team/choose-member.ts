/** Decides which of the caller's accounts a request for a team's name refers to. */
import { ok, type Result } from '../../core/result.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { checkBlock } from './check-block.ts'
import { findFreeSlot, type SlotServices } from './free-slot.ts'
import { findHolder, type Holder, type Member, readMember } from './member.ts'
import { findMemberById } from './slots.ts'

interface Choice extends KubeCallOptions {
  /** The caller's Kubernetes username. */
  readonly person: string
  /** The id of a password, which selects the account that has it. */
  readonly id?: string | undefined
  /** Whether to select a free slot. */
  readonly isParallel?: boolean | undefined
  /** Whether the request is to mint, which a block forbids. */
  readonly isMint?: boolean
}

type Services = SlotServices & { readonly kube: Pick<Kube, 'getSecret' | 'getConfigMap'> }

/**
 * Returns the caller's account for the request: a free slot, the account with the given id, or the ordinary account.
 * Returns undefined, and reads nothing, unless `secret` is a team's. Call it only after the access review has allowed
 * the team's name.
 */
export async function chooseMember(
  services: Services,
  secret: StoredSecret | undefined,
  { person, isMint, id, isParallel, ...options }: Choice,
): Promise<Result<Member | undefined>> {
  const holder = findHolder(secret, person)
  if (!holder) return ok(undefined)
  const [allowed, member] = await Promise.all([
    isMint ? checkBlock(services.kube, holder, options) : ok(undefined),
    findChosen(services, holder, { id, isParallel }, options),
  ])
  return allowed.ok ? member : allowed
}

function findChosen(
  services: Services,
  holder: Holder,
  { id, isParallel }: Pick<Choice, 'id' | 'isParallel'>,
  options: KubeCallOptions,
): Promise<Result<Member>> {
  if (isParallel) return findFreeSlot(services, holder, options)
  if (id !== undefined) return findMemberById(services.kube, holder, id, options)
  return readMember(services.kube, holder, undefined, options)
}
