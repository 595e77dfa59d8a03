/** Today's `verify` and `finish`, on the folders that version 0.5.0 wrote. They have no import.json. */
import { cp, glob, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { serializePlan } from '../../cli/import/stored-plan.ts'
import { readPlan } from '../../cli/import/verify/folder.ts'
import { type PrintedStep, stepsIn } from '../support/pages/import-steps.ts'
import { timeFor } from '../support/soak.ts'
import { type Migration, setUpMigrations } from './import-migration.ts'
import { attempt, editFile, follow, pathOf, run, type Shop } from './import-shop.ts'

vi.setConfig({ testTimeout: timeFor(600_000) })

const SAMPLES = join(import.meta.dirname, '../fixtures/import-0.5.0')
const start = setUpMigrations()

/** Copies the folder that has the shop's name, with this run's server, cluster and pods. Returns the steps that were printed. */
async function restoreFolder(shop: Shop): Promise<readonly PrintedStep[]> {
  const [pod] = (await shop.cluster.place.admin.get(`/api/v1/namespaces/${shop.name}/pods`)).items
  const readAdapted = async (file: string) =>
    (await readFile(file, 'utf8'))
      .replace(/(?<=port: |127\.0\.0\.1:)\d+/g, String(shop.host.server.endpoint.port))
      .replace(/(?<=pod-template-hash=)\w+/g, pod.metadata.labels['pod-template-hash'])
      .replace(/--kubeconfig=\S+ --context=\S+/g, shop.cluster.flags)
  await cp(join(SAMPLES, shop.name), pathOf(shop), { recursive: true })
  for await (const file of glob(pathOf(shop, '**/*.*'))) await writeFile(file, await readAdapted(file))
  // The changelog asks for this edit, because the folder's new users would otherwise inherit TLS.
  await editFile(shop, 'accountset.yaml', (text) =>
    text.replace('  server:\n', '$&    clientTLS: { mode: unspecified }\n'),
  )
  return stepsIn(await readAdapted(join(SAMPLES, `${shop.name}.txt`)))
}

/** Follows the folder's steps until the application has moved. */
async function moveWithReleasedImport({ shop, lineOf }: Migration): Promise<void> {
  const steps = await restoreFolder(shop)
  const move = steps.findIndex(({ title }) => title.startsWith('Move the applications'))
  await follow(shop, steps.slice(0, move))

  await run(shop, lineOf('verify'))
  const early = await attempt(shop, lineOf('finish'))
  expect(early.stdout).toContain(`[old-password:${shop.name}/deployment/${shop.name}-web]`)
  expect(early.code).toBe(1)

  await follow(shop, steps.slice(move, move + 1))
}

async function finishReleasedImport(migration: Migration): Promise<string> {
  await moveWithReleasedImport(migration)
  return run(migration.shop, migration.lineOf('finish'))
}

test('an ordinary owner on PostgreSQL is revoked, but not while a job has its password in PGPASSWORD', async () => {
  const migration = await start('alternate', undefined, 'shop1x')
  const { shop, lineOf, oldCredentials } = migration
  await moveWithReleasedImport(migration)
  const env = [{ name: 'PGPASSWORD', value: oldCredentials.password }]
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'backup', env }] } }
  await shop.cluster.place.admin.create(`/apis/batch/v1/namespaces/${shop.name}/cronjobs`, {
    metadata: { name: 'backup' },
    spec: { schedule: '@daily', jobTemplate: { spec: { template } } },
  })
  expect(await attempt(shop, lineOf('finish'))).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`[old-password:${shop.name}/cronjob/backup]`),
  })

  await run(shop, `kubectl -n ${shop.name} delete cronjob/backup ${shop.cluster.flags}`)
  expect(await run(shop, lineOf('finish'))).toContain('can no longer log in')
  await migration.expectFinished()
})

test('a kept MariaDB user gets its first rotation, and logins.yaml loses its comment', async () => {
  const migration = await start('dual-password', undefined, 'shop2x')
  await finishReleasedImport(migration)
  await migration.expectFinished()
  const final = await migration.readFile('last-step/logins.yaml')
  expect(await migration.readFile('logins.yaml')).toBe(final.replace(/^ *rotation: .*\n/m, ''))
})

test('a MariaDB user at a specific host is locked', async () => {
  const migration = await start(
    'dual-password',
    async ({ host, database }, { username, password }) => {
      const account = `${username}_at@'127.0.0.1'`
      await host.server.asAdmin(
        `CREATE USER ${account} IDENTIFIED BY '${password}'; GRANT SELECT, INSERT ON ${database}.* TO ${account}`,
      )
      return { username: `${username}_at`, password }
    },
    'shop3x',
  )
  expect(await finishReleasedImport(migration)).toContain('is locked at every host')
  await migration.expectFinished()
})

test("MariaDB's root is never locked", async () => {
  const migration = await start('dual-password', async ({ host }) => host.admin, 'shop4x')
  expect(await finishReleasedImport(migration)).toContain('root is an admin user')

  // Not even if import.json asks for it.
  const { shop, lineOf } = migration
  const plan = await readPlan(pathOf(shop))
  const users = plan.users.map((user) => ({
    ...user,
    retirement: { by: 'lock', username: 'root' } as const,
  }))
  await writeFile(pathOf(shop, 'import.json'), serializePlan({ ...plan, users }))
  const { code, stdout, stderr } = await attempt(shop, `${lineOf('finish')} --accept sessions:root`)
  expect(stderr, stdout).toContain('root is an admin user, which this command never locks')
  expect(code).toBe(1)
  expect(await migration.canLogIn(migration.oldCredentials)).toBe(true)
  expect(migration.failures).toEqual([])
})
