/** `kubectl revoke --wait` for a team member, while real replication is delayed by 40 seconds. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { HOST } from '../../support/databases/server.ts'
import { SOON } from '../import-shop.ts'
import { deployApplication, type Edit } from './application.ts'
import { ENGINES } from './mistakes.ts'
import { type Site, startSite } from './site.ts'

vi.setConfig({ testTimeout: 600_000 })

let site: Site
const stops: (() => Promise<unknown>)[] = []
beforeAll(async () => {
  site = await startSite(stops)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

const DELAY = {
  postgresql: ["ALTER SYSTEM SET recovery_min_apply_delay = '40s'", 'SELECT pg_reload_conf()'],
  mariadb: ['STOP REPLICA', 'CHANGE MASTER TO MASTER_DELAY = 40', 'START REPLICA'],
}

test.concurrent.for(ENGINES)(
  'on %s, it waits until the replica has the revocation',
  async (engine, context) => {
    const { server } = site[engine]
    const replica = await server.startReplica()
    stops.push(replica.stop)
    const given: Edit = ({ set }) => Object.assign(set.spec.server, { replicas: [`${HOST}:${replica.port}`] })
    const application = await deployApplication(site, { engine, hasPool: false, given }, context)

    async function mint() {
      const { stdout } = await application.run('kubectl-mint', 'orders.analysts', '--wait=2m', '-o', 'json')
      const { username, password } = JSON.parse(stdout).status
      return () => server.connect(username, password, { port: replica.port, database: application.id })
    }
    const revoke = () => application.run('kubectl-revoke', 'orders.analysts', '--wait=4m')

    // Between two uses, a member's user is locked.
    await mint()
    expect(await revoke()).toMatchObject({ code: 0 })
    for (const sql of DELAY[engine]) await replica.asAdmin(sql)
    const connect = await mint()
    // The replica will accept the password for as long as the primary has.
    for (let count = 0; count < 3; count++) await application.serveRequests()

    let hasExited = false
    const revoking = revoke().finally(() => {
      hasExited = true
    })
    const session = await vi.waitFor(connect, { ...SOON, interval: 50 })
    context.onTestFinished(session.close)
    expect(hasExited).toBe(false)

    const { code, stderr } = await revoking
    expect(code, stderr).toBe(0)
    await expect(session.query('SELECT 1')).rejects.toThrow()
    await expect(connect()).rejects.toThrow()
  },
)
