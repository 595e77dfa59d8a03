/**
 * A slot is an additional account of a person in a team, which one parallel job holds at a time. It is stored like the
 * account of any other member, and has a label by which its holder's slots are found.
 */
import { SLOT_HOLDER_LABEL } from '../../core/labels.ts'
import { ok, type Result } from '../../core/result.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { recordsId } from '../secret/password-ids.ts'
import { readRecord } from '../secret/record.ts'
import { type Holder, isSecretOf, type Member, nameMember, readMember } from './member.ts'
import { nameSlotHolder } from './names.ts'
import { readPerson } from './secrets.ts'

/** The maximum number of slots for each person in each team. Slots are numbered from 1. */
export const MAX_SLOTS = 32

/** A slot that has been used. */
export interface StoredSlot extends Member {
  readonly secret: StoredSecret
}

/**
 * Lists the holder's slots that have a Secret. `list` should be `listCachedSecrets` wherever an outdated result is
 * harmless or gets confirmed. A consistent list may make the API server read every Secret of the namespace from etcd.
 */
export async function listSlots(
  list: Kube['listSecrets'],
  holder: Holder,
  options: KubeCallOptions,
): Promise<Result<readonly StoredSlot[]>> {
  const labelSelector = `${SLOT_HOLDER_LABEL}=${nameSlotHolder(holder.team, holder.person)}`
  const page = await list(holder.teamSecret.metadata.namespace ?? '', { ...options, labelSelector })
  if (!page.ok) return page
  return ok(
    page.value.items.flatMap((secret) => {
      const member = nameMember(holder, readPerson(secret)?.slot)
      return member.slot !== undefined && isSecretOf(member, secret) ? { ...member, secret } : []
    }),
  )
}

/** The time of the slot's revocation. Undefined while it is in use, even past its expiry time: its sessions are still open. */
export function findRelease({ secret }: StoredSlot): string | undefined {
  const newest = readRecord(secret.metadata.annotations)?.history[0]
  return newest?.operation === 'Revoke' ? newest.at : undefined
}

/**
 * Finds the account that has a record of this id, or else the ordinary account. The caller must therefore check the id
 * against the result.
 */
export async function findMemberById(
  kube: Pick<Kube, 'getSecret' | 'listSecrets' | 'listCachedSecrets'>,
  holder: Holder,
  id: string,
  options: KubeCallOptions,
): Promise<Result<Member>> {
  const hasId = ({ secret }: Member) => recordsId(secret, id)
  const [ordinary, cached] = await Promise.all([
    readMember(kube, holder, undefined, options),
    listSlots(kube.listCachedSecrets, holder, options),
  ])
  if (ordinary.ok && hasId(ordinary.value)) return ordinary
  const known = cached.ok ? cached.value.find(hasId) : undefined
  if (known) return readMember(kube, holder, known.slot, options)

  // The cache may not show the minted password yet.
  const slots = await listSlots(kube.listSecrets, holder, options)
  if (!slots.ok) return slots
  const found = slots.value.find(hasId)
  return found ? ok(found) : ordinary
}
