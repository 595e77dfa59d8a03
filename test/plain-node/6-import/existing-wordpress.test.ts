/** docs/databases/importing-an-existing-database.md on MariaDB: a running WordPress keeps its user, and gets a rotated password. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { get, kubectl, retry } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { stepsIn } from '../../support/pages/import-steps.ts'
import { followSteps, passwordIn, paste, start } from '../existing/steps.ts'
import { request, underLoad, urlOf } from '../load.ts'
import { withOperator } from '../states.ts'
import { installWordPress, TITLE } from '../wordpress.ts'

const IMPORT = `mintonce import -n db --engine mariadb --admin-secret blog-mariadb --host blog-mariadb \\
  --database wordpress --tls-mode disable --output blog`
const OLD_PASSWORD = 'wordpress-by-hand'

let folder: string
let site: string
const replaced = [OLD_PASSWORD]

/** Returns what the statements print, or the error. */
const mariadb = (user: string, password: string, sql = 'select 1') =>
  kubectl(`-n db exec blog-mariadb-0 -- mariadb -h 127.0.0.1 -u ${user} -p${password} -Ne`, sql).then(
    (text) => text.trim(),
    String,
  )
const refusals = async () =>
  (await kubectl('-n db logs blog-mariadb-0')).match(/.*Access denied for user 'wordpress'.*/g) ?? []

/** A Service leads to a pod a moment after the pod is ready. */
const isServed = (path: string) =>
  retry(async () => expect(await request(`${site}${path}`)).toMatchObject({ status: 200 }))

async function startApplication(): Promise<void> {
  await start('mariadb.yaml', 'db', 'statefulset/blog-mariadb')
  const sql = `create database wordpress; create user wordpress identified by '${OLD_PASSWORD}';
    grant all on wordpress.* to wordpress`
  expect(await mariadb('root', 'root-by-hand', sql)).toBe('')
  await start('wordpress.yaml', 'shop', 'deployment/blog')
  site = await urlOf('-n shop service blog')
  await isServed('/wp-admin/install.php')
  await installWordPress(site)
  // The readiness probe fails while only some of the tables exist.
  await kubectl('-n shop rollout status --timeout=5m deployment/blog')
  await isServed('/')
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-import.'))
  await removeExamples()
  await Promise.all([withOperator(), startApplication()])
})
afterAll(async () => {
  await removeExamples()
  await rm(folder, { recursive: true, force: true })
})

test('no request fails during the import, its printed steps and a rotation', {
  timeout: 900_000,
}, async () => {
  const answers = await underLoad(site, async () => {
    const printed = await paste(folder, IMPORT)
    const steps = stepsIn(printed)
    expect(steps.map(({ lines }) => lines[0])).toEqual([
      'kubectl apply -k blog',
      'mintonce import verify blog',
      expect.stringContaining('patch deployment/blog'),
      'mintonce import finish blog',
    ])

    await followSteps(folder, steps.slice(0, -1))
    expect(await mariadb('wordpress', OLD_PASSWORD)).toBe('1')
    replaced.push(await passwordIn('blog-login', 'password'))
    expect(await followSteps(folder, steps.slice(-1))).toContain('has replaced the password of wordpress')
    // Applying the folder again must not undo the last step.
    await paste(folder, 'kubectl apply -k blog')
    expect((await get('-n shop login blog-login')).spec.credentials.names).toHaveLength(2)

    replaced.push(await passwordIn('blog-login', 'password'))
    await paste(folder, 'mintonce rotate blog-login -n shop --wait')
  })
  expect(answers.filter(({ status, body }) => status !== 200 || !body.includes(TITLE))).toEqual([])
  expect(await refusals()).toEqual([])
})

test('only the newest password works, and the server logs a rejected login', async () => {
  expect(await mariadb('wordpress', await passwordIn('blog-login', 'password'))).toBe('1')
  for (const password of replaced) expect(await mariadb('wordpress', password)).toContain('Access denied')
  await retry(async () => expect(await refusals()).not.toEqual([]))
})

test('a second import finds the AccountSet, and only the administrator is left', async () => {
  const printed = await paste(folder, IMPORT)
  expect(printed).toMatch(/Still unmanaged\n {2}- No AccountSet manages root@.*\n\n/)
  expect(printed).toContain('The AccountSet db/wordpress exists, so no file was written.')
  const { status } = await get('-n db accountset wordpress')
  expect(status.otherUsers).toEqual({ count: 2, names: ['root@%', 'root@localhost'] })
})
