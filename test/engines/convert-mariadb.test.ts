import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { createExec } from '../../cli/shared/k8s/node-exec.ts'
import { Cluster, SHOP } from '../support/in-memory/conversion-cluster.ts'
import { type MariadbRoot, startMariadbRoot } from './mariadb-root.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

/** Contains characters that are special in a shell, an option file or SQL. */
const OLD = `o'l"d $(id) \\n #;%25 \u00fc`

describe('the root of a real MariaDB', () => {
  let mariadb: MariadbRoot
  /** Each test starts with the password that the previous one left. */
  let current = OLD
  beforeAll(async () => {
    mariadb = await startMariadbRoot(OLD.replaceAll('\\', '\\\\').replaceAll("'", "''"))
  })
  afterAll(() => mariadb?.stop())

  /** Returns the options that make the job reach the real database. */
  async function prepare(root: string) {
    await cluster.install(SHOP, { root })
    await cluster.hookAndSwitch()
    const way = { server: mariadb.endpoint.url, credentials: async () => ({ headers: {}, tls: {} }) }
    return { exec: createExec(way, { timeoutMs: 30_000, maxBytes: 65_536 }) }
  }

  test('is rotated, and neither password appears in a process or a statement', async () => {
    expect(await mariadb.takes(OLD)).toBe(true)
    const outcome = await cluster.job(await prepare(OLD))
    expect(outcome).toMatchObject({ is: 'finished', skipped: [], releases: [{ rotated: ['root'] }] })
    const { root: rotated } = await cluster.legacy(SHOP)
    current = rotated
    expect(rotated).not.toBe(OLD)
    expect(await mariadb.takes(rotated)).toBe(true)
    expect(await mariadb.takes(OLD)).toBe(false)

    const processes = await mariadb.processes()
    expect(processes).toContain('started with: --defaults-extra-file=/dev/fd/3 --user=root')
    expect(processes).toContain('SAID=seen-in-the-environment')
    const statements = await mariadb.statements()
    expect(statements).toContain('ALTER USER')
    for (const seen of [
      processes,
      statements,
      JSON.stringify([outcome, cluster.logged, mariadb.endpoint.requests]),
    ]) {
      expect(seen).not.toContain(rotated)
      expect(seen).not.toContain("o'l")
    }
  })

  test('is rotated once when the job is killed between ALTER USER and the Secret', async () => {
    const options = await prepare(current)
    await cluster.kill('job', /^PUT \S+-credentials/, 1, options)
    const [{ password }] = await cluster.pending()
    expect([await mariadb.takes(current), await mariadb.takes(password)]).toEqual([false, true])
    const countAlters = async () => (await mariadb.statements()).split('ALTER USER').length
    const alters = await countAlters()
    expect(await cluster.jobSkips(options)).toEqual([])
    expect(await cluster.legacy(SHOP)).toEqual({ root: password })
    expect(await countAlters()).toBe(alters)
    current = password
  })

  test.each([
    ['too long for the client', 'x'.repeat(5_000), 'exit code 2'],
    ['wrong', 'wrong', 'accepts neither'],
  ])('is unchanged if the legacy password is %s', async (_, password, says) => {
    const { skipped } = await cluster.job(await prepare(password))
    expect(skipped).toMatchObject([{ cause: 'RotationFailed', message: expect.stringContaining(says) }])
    expect(await mariadb.takes(current)).toBe(true)
  })
})
