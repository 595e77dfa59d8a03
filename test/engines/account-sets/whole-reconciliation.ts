/** An AccountSet on a real server, with the operator's whole reconciliation and with Kubernetes in memory. */
import { expect } from 'vitest'
import type { Database } from '../../../controllers/databases/database.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { AccountSetStatus, AccountSpec } from '../../../src/k8s/crds/account-set.ts'
import { admits } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { RESYNC_MS } from '../../support/in-memory/operator-world.ts'
import { createTeamWorld } from '../../support/in-memory/team-world.ts'
import type { Anything } from '../../support/kube.ts'
import type { Kit } from './kit.ts'

let sets = 0

interface Options {
  /** The fields of its one account. */
  readonly account?: Partial<AccountSpec>
  readonly endpoint?: Partial<Endpoint>
  /** To make a copy of another AccountSet, as in a cluster that was restored from etcd and has the same id. */
  readonly name?: string
  /** Puts that copy in a cluster with this id. It is reconciled only once, because it may never come to rest. */
  readonly copy?: { readonly clusterId: string | undefined }
  /** Leaves the account out. */
  readonly isEmpty?: boolean
  readonly open?: () => Database
}

/** It has the team `analysts`, and the account `app`, whose username starts with the AccountSet's name. */
export async function createSet(kit: Kit, options: Options = {}) {
  const { account, endpoint, name = `aa${++sets}`, copy, isEmpty, open = () => kit.open(endpoint) } = options
  const privileges = kit.isPostgresql ? { role: 'app' } : { privileges: ['SELECT'] }
  const world = createTeamWorld({
    name,
    engine: kit.engine,
    privileges,
    openDatabase: open,
  })
  const username = `${name}_app`
  const entry = { name: 'app', username, ...privileges, ...account }
  world.edit({ accounts: isEmpty ? [] : [entry] })
  Object.assign(world.identity, copy)
  await (copy ? world.reconcile() : world.settle())

  const loginOf = (user: string, password: string) => ({
    password,
    works: (as = user) => admits(kit.server(), as, password),
    connect: (as = user) => kit.connect(as, password),
  })

  /** Applies a new password of an account. */
  async function mint(credential = 'app') {
    const password = newPassword()
    world.mint(credential, {}, await kit.verifierOf(password))
    await world.settle()
    expect(world.user(credential)).toMatchObject({ state: 'Applied' })
    return loginOf(username, password)
  }

  async function mintPerson(person: string) {
    const [member, password] = [world.member(person), newPassword()]
    member.mint(await kit.verifierOf(password))
    await world.settle()
    return { ...member, ...loginOf(member.username, password) }
  }

  /** The `USERNAME CHANGE` of each repair that was logged since the last call. */
  const takeRepairs = (): readonly string[] =>
    world.logged
      .splice(0)
      .flatMap(([, event, fields]: Anything) =>
        event === 'user_repaired' ? `${fields.username} ${fields.change}` : [],
      )

  async function resync(operator: Pick<typeof world, 'settle'> = world): Promise<readonly string[]> {
    world.clock.aheadMs += RESYNC_MS
    await operator.settle()
    return takeRepairs()
  }

  return {
    ...world,
    name,
    username,
    entry,
    mint,
    /** Changes only the Secret. */
    storeMint: world.mint,
    storeRevoke: world.revoke,
    mintPerson,
    takeRepairs,
    resync,
    status: () => world.set().status as AccountSetStatus,
    async revoke(credential = 'app'): Promise<void> {
      world.revoke(credential)
      await world.settle()
    },
    async remove(): Promise<void> {
      world.edit({ accounts: [] })
      await world.settle()
    },
  }
}

/** SQL for the things that somebody else does to a user. The names need no quotes. */
export const outsideChanges = ({ isPostgresql }: Kit) => ({
  setPassword: (user: string, password: string) =>
    `ALTER USER ${user} ${isPostgresql ? `LOGIN PASSWORD '${password}'` : `IDENTIFIED BY '${password}' ACCOUNT UNLOCK`}`,
  rename: (user: string, to: string) =>
    isPostgresql ? `ALTER ROLE ${user} RENAME TO ${to}` : `RENAME USER ${user} TO ${to}`,
  eraseMarker: (user: string) =>
    isPostgresql
      ? `COMMENT ON ROLE ${user} IS NULL`
      : `DELETE FROM mintonce.users WHERE username = '${user}'`,
})

/** The SQL at the end of a message. */
export const printedSql = (message = ''): string => message.split('as an administrator: ')[1] ?? 'no SQL'
