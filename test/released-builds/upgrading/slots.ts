/** Jobs that hold a slot in the team of a site, each with an open session. */
import { expect } from 'vitest'
import type { Client, Login } from '../../support/databases/server.ts'
import { credentialsIn } from '../operator.ts'
import { isAlive, SOON } from '../stored-server.ts'
import { admits, mint, type Site } from './site.ts'

/** It differs from the site's team member, whose password must outlast a revocation of the jobs. */
export const JOB_IDENTITY = 'pipeline'
const flagsFor = (identity: string) => `--as=${identity} --as-group=system:masters`

export interface Slot extends Login {
  readonly site: Site
  readonly identity: string
  /** The id of the password. */
  readonly id: string
  readonly session: Client
}

export async function holdSlot(site: Site, identity = JOB_IDENTITY): Promise<Slot> {
  const { username, password, id } = await mint(site, 'analysts', `--parallel ${flagsFor(identity)}`)
  return { site, identity, username, password, id, session: await site.server.connect(username, password) }
}

/** Revokes the password by its id, as a job does when it ends. Resolves when the password no longer works. */
export async function releaseSlot(slot: Slot): Promise<void> {
  const { cluster, name } = slot.site
  const body = JSON.stringify({ spec: { preconditions: { id: slot.id } } })
  const path = `${credentialsIn('db')}/${name}.analysts/revoke`
  await cluster.run(`kubectl create --raw ${path} -f - ${flagsFor(slot.identity)} <<<'${body}'`)
  await expect.poll(() => admits(slot.site, slot), SOON).toBe(false)
}

/** Expects that the mint service still finds the slot of each of these passwords by its id. */
export async function expectIdsKnown(slots: readonly Slot[]): Promise<void> {
  expect(slots).not.toEqual([])
  for (const { site, identity, id, username } of slots) {
    const path = `${credentialsIn('db')}/${site.name}.analysts?id=${id}`
    const { spec } = JSON.parse(await site.cluster.run(`kubectl get --raw '${path}' ${flagsFor(identity)}`))
    expect(spec.user, id).toBe(username)
  }
}

async function expectAccess(slots: readonly Slot[], hasAccess: boolean): Promise<void> {
  expect(slots).not.toEqual([])
  for (const slot of slots)
    expect(
      { password: await admits(slot.site, slot), session: await isAlive(slot.session) },
      slot.username,
    ).toEqual({
      password: hasAccess,
      session: hasAccess,
    })
}

export const expectSlotsWork = (slots: readonly Slot[]) => expectAccess(slots, true)
export const expectSlotsRevoked = (slots: readonly Slot[]) => expectAccess(slots, false)
