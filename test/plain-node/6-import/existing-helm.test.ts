/**
 * docs/databases/importing-an-existing-database.md with real Helm. The chart in ../existing/chart has a literal username, a password file, a
 * migration hook and a backup CronJob.
 */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { get, kubectl, retry } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { codeOf } from '../../support/pages/code.ts'
import { type PrintedStep, stepsIn } from '../../support/pages/import-steps.ts'
import { leaks } from '../../support/passwords/seen.ts'
import { command } from '../../support/processes/command.ts'
import { backUp, duringBackups } from '../existing/backups.ts'
import { asSuperuser, psql, rejectedLogins, startPostgresql } from '../existing/postgresql.ts'
import { followSteps, passwordIn, paste } from '../existing/steps.ts'
import { type Answer, request, underLoad, urlOf } from '../load.ts'
import { withOperator } from '../states.ts'

/** A Helm release in the namespace `shop`, with its own database and user. */
interface Application {
  readonly release: string
  readonly database: string
  readonly username: string
  readonly password: string
}

let folder: string

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-import.'))
  await removeExamples()
  await Promise.all([withOperator(), startPostgresql()])
})
afterAll(async () => {
  await removeExamples()
  await rm(folder, { recursive: true, force: true })
})

/** Returns the application's URL. */
async function install({ release, database, username, password }: Application): Promise<string> {
  const created = await asSuperuser(
    'postgres',
    `create role ${username} login password '${password}'`,
    `create database ${database} owner ${username}`,
  )
  expect(created).toBe('')
  const values = `database.name=${database},database.username=${username},database.password=${password}`
  await paste(folder, `helm install ${release} "$CHART" -n shop --create-namespace --set ${values}`)
  const site = await urlOf(`-n shop service ${release}`)
  await waitUntilServed(release, site)
  return site
}

async function waitUntilServed(release: string, site: string): Promise<void> {
  await kubectl(`-n shop rollout status --timeout=5m deployment/${release}`)
  // A Service leads to a pod a moment after the pod is ready.
  await retry(async () => expect(await request(site)).toMatchObject({ status: 200 }))
}

const logInWithOldPassword = ({ database, username, password }: Application) =>
  psql(`postgresql://${username}:${password}@127.0.0.1/${database}`, 'select session_user')

const failuresIn = (answers: readonly Answer[]) => answers.filter(({ status }) => status !== 200)
const distinct = (values: readonly string[]) => [...new Set(values)]
const firstLinesOf = (steps: readonly PrintedStep[]) => steps.map(({ lines }) => lines[0])

/** The paths and the contents of all files in an import's folder. */
async function readFolder(name: string): Promise<string> {
  const entries = await readdir(join(folder, name), { recursive: true, withFileTypes: true })
  const paths = entries.filter((each) => each.isFile()).map((each) => join(each.parentPath, each.name))
  const files = await Promise.all(
    paths.sort().map(async (path) => `${path}\n${await readFile(path, 'utf8')}`),
  )
  return files.join('\n')
}

describe('with two alternating users', () => {
  const shop = { release: 'web', database: 'shop', username: 'app', password: 'first-password-of-app' }
  const passwords = [shop.password]
  const outputs: string[] = []

  async function run(...lines: readonly string[]): Promise<string> {
    const printed = await paste(folder, ...lines)
    outputs.push(printed)
    return printed
  }

  /** A revocation writes an account Secret, and `finish` may also write a Login and the folder. */
  const snapshot = async () => [
    await kubectl('-n db get secrets -o', 'jsonpath={.items[*].metadata.resourceVersion}'),
    await kubectl('get accountsets,logins -A -o', 'jsonpath={.items[*].spec}'),
    await readFolder('shop'),
  ]

  async function expectEarlyFinishToChangeNothing(): Promise<void> {
    const before = await snapshot()
    const { code, stdout, stderr } = await command('mintonce', ['import', 'finish', 'shop'], { cwd: folder })
    outputs.push(stdout, stderr)
    expect(code, stdout).toBe(1)
    expect(stderr).toContain('nothing was changed')
    for (const client of ['deployment/web', 'job/web-migrate', 'cronjob/web-backup'])
      expect(stdout).toContain(`[old-password:shop/${client}]`)
    expect(await snapshot()).toEqual(before)
    expect(await logInWithOldPassword(shop)).toBe('app')
  }

  /** The command that the folder's README gives for later upgrades, with a new value. */
  async function upgradeAgain(): Promise<void> {
    const readme = await readFile(join(folder, 'shop/README.md'), 'utf8')
    const upgrade = readme.split('\n').findLast((line) => line.includes('helm upgrade '))
    expect(upgrade).toBe(
      codeOf('#existing-helm').trim().replace('--reuse-values', '--reset-then-reuse-values'),
    )
    await run(`${upgrade} --set-string migration=0002`, 'kubectl -n shop rollout status deployment/web')
  }

  test('no request, hook or backup fails during the import, a rotation and another upgrade', {
    timeout: 1_200_000,
  }, async () => {
    const site = await install(shop)
    expect(await backUp('web-backup')).toBe('app')

    let backups: readonly string[] = []
    const answers = await underLoad(site, async () => {
      // The backups start after this command, which only reads. It would take the session of a pod that has not
      // reported its address yet for that of an unknown client.
      const steps = stepsIn(await run(codeOf('#existing-import')))
      expect(firstLinesOf(steps)).toEqual([
        'kubectl apply -k shop',
        'mintonce import verify shop',
        expect.stringContaining('helm upgrade'),
        'mintonce import finish shop',
      ])
      backups = await duringBackups('web-backup', async () => {
        outputs.push(await followSteps(folder, steps.slice(0, 2)))
        await expectEarlyFinishToChangeNothing()
        outputs.push(await followSteps(folder, steps.slice(2)))
        passwords.push(await passwordIn('web-login', 'password'))

        await run('mintonce rotate web-login -n shop --wait')
        passwords.push(await passwordIn('web-login', 'password'))
        await upgradeAgain()
      })
    })
    expect(failuresIn(answers)).toEqual([])
    expect(distinct(answers.map(({ body }) => body))).toEqual(['app', 'web-a', 'web-b'])
    expect(distinct(backups)).toEqual(['app', 'web-a', 'web-b'])
    expect(await rejectedLogins('app', 'web-a', 'web-b')).toEqual([])
  })

  test("the later upgrade's hook has migrated the database, and the old role owns the new table", async () => {
    expect(await kubectl('-n shop logs job/web-migrate')).toContain('Applying notes.0002_topics... OK')
    const owner = "select tableowner from pg_tables where tablename = 'notes_topic'"
    expect(await asSuperuser('shop', owner)).toBe('app')
  })

  test("the kubelet prefers the Login's password to the chart's, and keeps the chart's other files", async () => {
    const { volumes } = (await get('-n shop deployment web')).spec.template.spec
    expect(volumes.find(({ name }: { name: string }) => name === 'secrets').projected.sources).toEqual([
      { secret: { name: 'web' } },
      { secret: { name: 'web-login', items: [{ key: 'password', path: 'db-password' }] } },
    ])
    expect(await passwordIn('web', 'db-password')).toBe(shop.password)

    const readInPod = (file: string) =>
      kubectl(
        '-n shop exec deployment/web -- python3 -c',
        `print(open("/etc/secrets/${file}").read(), end="")`,
      )
    expect(await readInPod('db-password')).toBe(await passwordIn('web-login', 'password'))
    expect(await readInPod('signing-key')).toBe(await passwordIn('web', 'signing-key'))
  })

  test('the old password is revoked, and the server logs a rejected login', async () => {
    expect(await logInWithOldPassword(shop)).toContain('FATAL')
    await retry(async () => expect(await rejectedLogins('app')).not.toEqual([]))
  })

  test('verify reports that the import is finished, and that nothing has the old password', async () => {
    const printed = await run('mintonce import verify shop --ready')
    expect(printed).toContain('No workload has the revoked password of app.')
    expect(printed).toContain('The import is finished.')
  })

  test('no password is in any output or in the folder', async () => {
    expect(distinct(passwords)).toHaveLength(3)
    expect(leaks([...outputs, await readFolder('shop')].join('\n'), passwords)).toEqual([])
  })
})

test('with --strategy keep, connections fail only while finish replaces the password', {
  timeout: 900_000,
}, async () => {
  const wiki = { release: 'wiki', database: 'wiki', username: 'editor', password: 'first-password-of-editor' }
  const site = await install(wiki)
  const plan = await paste(
    folder,
    `${codeOf('#existing-import').trim()} --database wiki --output wiki --strategy keep`,
  )
  expect(plan.replace(/\s+/g, ' ')).toContain('rejects new connections until the pods have restarted')
  const steps = stepsIn(plan)
  expect(firstLinesOf(steps)).toEqual([
    'kubectl apply -k wiki',
    'mintonce import prepare wiki',
    'mintonce import verify wiki',
    expect.stringContaining('helm upgrade'),
    'mintonce import finish wiki',
  ])

  const outputs = [plan]
  const before = await underLoad(site, async () => {
    outputs.push(await followSteps(folder, steps.slice(0, -1)))
    expect(await backUp('wiki-backup')).toBe('editor')
  })
  expect(failuresIn(before)).toEqual([])
  expect(await rejectedLogins('editor')).toEqual([])

  // Each readiness probe of an old pod logs in, so the announced failures are certain.
  outputs.push(await followSteps(folder, steps.slice(-1)))
  await waitUntilServed('wiki', site)
  const duringRotation = await rejectedLogins('editor')
  expect(duringRotation).not.toEqual([])

  const after = await underLoad(site, async () => {
    outputs.push(await followSteps(folder, steps.slice(-2, -1)))
    expect(await backUp('wiki-backup')).toBe('editor')
  })
  expect(failuresIn(after)).toEqual([])
  expect(distinct([...before, ...after].map(({ body }) => body))).toEqual(['editor'])
  expect(await rejectedLogins('editor')).toEqual(duringRotation)

  expect(await logInWithOldPassword(wiki)).toContain('password authentication failed')
  const passwords = [wiki.password, await passwordIn('wiki-login', 'password')]
  expect(leaks([...outputs, await readFolder('wiki')].join('\n'), passwords)).toEqual([])
})
