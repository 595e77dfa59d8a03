/** Chooses the slot for a parallel mint. The choice reserves nothing: the conditional write decides who gets the slot. */
import type { Deps } from '../../core/deps.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { parseTimestamp } from '../../core/text.ts'
import type { Engines } from '../../engines/applied.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import { readCredential } from '../view/view.ts'
import { checkNameLength, type Holder, type Member, nameMember } from './member.ts'
import { teamCredential } from './names.ts'
import { findRelease, listSlots, MAX_SLOTS, type StoredSlot } from './slots.ts'

export interface SlotServices {
  readonly kube: Pick<Kube, 'listSecrets' | 'listCachedSecrets' | 'serverNow'>
  readonly engines: Pick<Engines, 'check'>
  readonly deps: Pick<Deps, 'randomBytes'>
}

interface Search extends KubeCallOptions {
  /** The slots that this request has lost to other requests. */
  readonly lost?: readonly Member[]
}

/** The time after which an unapplied revocation counts as delayed. The operator normally applies one within a second. */
const DELAYED_AFTER_MS = 30_000
/**
 * How long requests share a read of the AccountSet. A revocation that this read does not show yet is too recent to
 * count as delayed.
 */
const STATUS_AGE_MS = 1000

const SLOT_NUMBERS = Array.from({ length: MAX_SLOTS }, (_, index) => index + 1)

/** Chooses a released or unused slot of the caller. Fails with `no_free_slot` if there is none. */
export async function findFreeSlot(
  services: SlotServices,
  holder: Holder,
  { lost = [], ...options }: Search,
): Promise<Result<Member>> {
  const fits = checkNameLength(holder, MAX_SLOTS)
  if (!fits.ok) return fits
  const { kube } = services
  // The cache may not have the latest revocations yet, so only a consistent list proves that no slot is free.
  for (const list of [kube.listCachedSecrets, kube.listSecrets]) {
    const stored = await listSlots(list, holder, options)
    if (!stored.ok) return stored
    const chosen = await chooseSlot(services, holder, stored.value, lost)
    if (chosen) return ok(chosen)
  }
  const why = `all of your ${MAX_SLOTS} slots are in use, or have a revocation that failed`
  return fail({ reason: 'no_free_slot', name: teamCredential(holder.team), why })
}

async function chooseSlot(
  services: SlotServices,
  holder: Holder,
  stored: readonly StoredSlot[],
  lost: readonly Member[],
): Promise<Member | undefined> {
  const lacks = (members: readonly Member[], slot: number | undefined) =>
    members.every((each) => each.slot !== slot)
  const { ready, delayed } = await sortReleased(
    services,
    stored.filter(({ slot }) => lacks(lost, slot)),
  )
  const unused = SLOT_NUMBERS.filter((slot) => lacks(stored, slot) && lacks(lost, slot))
  // An existing slot needs no new database user. After a lost race, a wider choice makes the next one less likely.
  const preferred = lost.length === 0 && ready.length > 0 ? ready : [...ready, ...unused]
  // While the operator is down, every revocation is delayed, and minting must not fail for that reason alone.
  const chosen = pickAtRandom(preferred.length > 0 ? preferred : delayed, services.deps)
  return typeof chosen === 'number' ? nameMember(holder, chosen) : chosen
}

/**
 * Sorts the released slots by the state of their revocation, and leaves out those where it has failed. It need not be
 * applied yet, because the operator finishes a revocation before it sets a later password. One that may have failed counts
 * as delayed.
 */
async function sortReleased({ kube, engines }: SlotServices, slots: readonly StoredSlot[]) {
  const released = slots.flatMap((slot) => {
    const releasedAt = parseTimestamp(findRelease(slot) ?? '')
    const isWritable = slot.secret.metadata.deletionTimestamp === undefined && !slot.secret.immutable
    const stored = releasedAt !== undefined && isWritable && readCredential(slot.secret)?.stored
    return stored ? { slot, releasedAt, stored } : []
  })
  const ready: Member[] = []
  const delayed: Member[] = []
  for (const { slot, releasedAt, applied, report } of await engines.check(released, STATUS_AGE_MS)) {
    if (applied.reason === 'Failed') continue
    // A replica that is down holds up the revocations of all slots alike.
    const isDone = applied.status === 'True' || report?.uncheckedReplicas !== undefined
    const isAboutToBeDone = kube.serverNow() - releasedAt < DELAYED_AFTER_MS && !report?.mayHaveFailed
    if (isDone || isAboutToBeDone) ready.push(slot)
    else delayed.push(slot)
  }
  return { ready, delayed }
}

function pickAtRandom<T>(items: readonly T[], { randomBytes }: SlotServices['deps']): T | undefined {
  const random = new DataView(randomBytes(4).buffer).getUint32(0)
  return items[random % items.length]
}
