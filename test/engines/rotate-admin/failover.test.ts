/** A replica that has not received the last `mintonce rotate-admin` is promoted. */
import { expect, onTestFinished, test } from 'vitest'
import { indexInput } from '../../../cli/check/input.ts'
import { checkAccountSets } from '../../../cli/doctor/account-sets.ts'
import { arrange, formatTable } from '../../../cli/doctor/finding.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { MAIN_SERVERS } from '../../support/databases/field.ts'
import type { DatabaseServer, Replica } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { createKit } from '../account-sets/kit.ts'
import { createPlace } from './place.ts'

const POSTGRESQL = {
  /** Pausing would lose nothing, because a promotion replays all WAL that has arrived. */
  async disconnect({ asAdmin }: Replica) {
    await asAdmin("ALTER SYSTEM SET primary_conninfo = ''")
    await asAdmin('SELECT pg_reload_conf()')
    await expect.poll(() => asAdmin('TABLE pg_stat_wal_receiver')).toEqual([])
  },
  promote: ({ asAdmin }: Replica) => asAdmin('SELECT pg_promote()'),
}
const MYSQL = {
  disconnect: ({ asAdmin }: Replica) => asAdmin('STOP REPLICA'),
  promote: ({ asAdmin }: Replica) => asAdmin('RESET REPLICA ALL; SET GLOBAL read_only = 0'),
}

function diagnose(set: AccountSet): string {
  const input = indexInput([], { isLive: true, hasWorkloads: false })
  const live = { accountSets: [set], accounts: [], logins: [], neighbors: [], input, entries: new Map() }
  return formatTable(
    arrange(checkAccountSets(live, undefined).map((each) => ({ ...each, check: 'account-sets' }))),
  )
}

test.each(MAIN_SERVERS)(
  '$name: the status and doctor suggest a rotation, which restores access',
  async ({ engine, start }) => {
    const primary = await start()
    onTestFinished(primary.stop)
    const replica = await primary.startReplica()
    onTestFinished(replica.stop)
    const { port } = replica
    const connect: DatabaseServer['connect'] = (username, password, options) =>
      primary.connect(username, password, { ...options, port })
    let server = primary
    const kit = createKit(engine, () => server)
    const place = await createPlace(kit)
    const { world } = place
    await eventually('the replica has caught up', () =>
      kit.connect('mintonce', place.firstPassword, { port }).then(Boolean, () => false),
    )
    await place.settle()

    const replication = kit.isPostgresql ? POSTGRESQL : MYSQL
    await replication.disconnect(replica)
    expect((await place.rotate()).code).toBe(0)
    await primary.stop()
    await replication.promote(replica)
    server = { ...primary, connect, asAdmin: replica.asAdmin }
    world.edit({ server: { ...world.set().spec.server, port } })

    await world.reconcile()
    const { name, namespace } = world.set().metadata
    expect(world.ready()?.reason).toBe('LoginRefused')
    for (const text of [world.ready()?.message, diagnose(world.set())]) {
      expect(text).toContain(`mintonce rotate-admin ${name} -n ${namespace}`)
      expect(text).not.toContain(place.firstPassword)
      expect(text).not.toContain(place.secret().password)
    }

    expect(await place.rotate()).toEqual({
      code: 0,
      output: expect.stringContaining('from the key previous-1'),
    })
    await place.expectFinished()
    await place.expectRevokeWorks()
  },
)
