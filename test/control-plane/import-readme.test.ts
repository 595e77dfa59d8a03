/** Follows each section of the README that `mintonce import` writes, as it is written. */
import { rm } from 'node:fs/promises'
import { describe, expect, test, vi } from 'vitest'
import { type Login, runOnce } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import type { Finished } from '../support/processes/command.ts'
import { timeFor } from '../support/soak.ts'
import { enter } from './import-layout.ts'
import { type Migration, type Strategy, setUpMigrations } from './import-migration.ts'
import { asAdministrator, attempt, editFile, follow, pathOf, run, SOON } from './import-shop.ts'

vi.setConfig({ testTimeout: timeFor(600_000) })

const start = setUpMigrations()

/** What a person does for a step without a command. `lines` are the step's YAML. */
type Action = readonly [title: RegExp, act: (found: RegExpExecArray, lines: readonly string[]) => unknown]

/** Returns what each step has printed last. */
async function followSection(
  { shop }: Migration,
  readme: string,
  heading: string,
  actions: readonly Action[] = [],
): Promise<readonly string[]> {
  const section = readme.split(/^## /m).find((each) => each.startsWith(`${heading}\n`)) ?? ''
  const steps = [...section.matchAll(/^\*\*\d+\.\*\* (.*)\n(?:\n```(\w+)\n([\s\S]*?)\n```)?/gm)]
  expect(steps, heading).not.toEqual([])
  const printed: string[] = []
  for (const [, title = '', language, code] of steps) {
    const lines = code?.split('\n') ?? []
    const [pattern, act] = actions.find(([pattern]) => pattern.test(title)) ?? []
    const found = pattern?.exec(title)
    if (found) await act?.(found, lines)
    else printed.push(await follow(shop, [{ title, language: language === 'sql' ? 'sql' : 'sh', lines }]))
  }
  return printed
}

async function listSecrets({ shop: { cluster, name } }: Migration): Promise<readonly Anything[]> {
  return (await cluster.place.admin.get(`/api/v1/namespaces/${name}/secrets`)).items
}

async function readDelivered(migration: Migration): Promise<Login> {
  const { data } = (await listSecrets(migration)).find(({ metadata }) => metadata.name.endsWith('-login'))
  return { username: decode(data.username), password: decode(data.password) }
}

async function finishWithGitOps(migration: Migration, readme: string): Promise<void> {
  const { shop, canLogIn, oldCredentials } = migration
  const applyFolder = `kubectl apply -k ${shop.name} ${shop.cluster.flags}`
  const printed = await followSection(migration, readme, 'Finishing with GitOps', [
    [
      /^Remove the entry (\S+) from/,
      ([, entry]) =>
        editFile(shop, 'accountset.yaml', (text) =>
          text.replace(new RegExp(`^ {4}- name: ${entry}\n( {6}.*\n)+`, 'm'), ''),
        ),
    ],
    [
      /^To confirm the removal, add this annotation/,
      async (_, lines) => {
        const { code, stderr } = await attempt(shop, applyFolder)
        expect([code, stderr]).toEqual([1, expect.stringContaining('can erase the password')])
        expect(await canLogIn(oldCredentials)).toBe(true)
        await editFile(shop, 'accountset.yaml', (text) => text.replace(/^metadata: .*/m, lines.join('\n')))
      },
    ],
    [
      /^Commit the folder/,
      async () => {
        await run(shop, applyFolder)
        await vi.waitFor(async () => expect(await canLogIn(oldCredentials)).toBe(false), SOON)
      },
    ],
  ])
  expect(printed.at(-1)?.replace(/\s+/g, ' ')).toMatch(/can no longer log in|has replaced the password/)
  expect(printed.at(-1)).not.toContain('has changed')
}

async function helpForgottenClient(migration: Migration, readme: string): Promise<void> {
  const { shop, application } = migration
  const { cluster, host, name, database } = shop
  const envFrom = [{ secretRef: { name: `${name}-web` } }]
  const pod = { restartPolicy: 'Never', containers: [{ name: 'backup', image: 'backup', envFrom }] }
  await cluster.place.admin.create(`/apis/batch/v1/namespaces/${name}/cronjobs`, {
    metadata: { name: 'backup' },
    spec: { schedule: '@daily', jobTemplate: { spec: { template: { spec: pod } } } },
  })
  const expectWorks = async (credentials: Login) =>
    runOnce(await enter(host, database, credentials), "INSERT INTO customers (name) VALUES ('late')")

  const running = application.newestPod()
  let verified: Finished | undefined
  const printed = await followSection(migration, readme, 'A forgotten client', [
    [
      /^List the workloads/,
      async (_, [line = '']) => {
        verified = await attempt(shop, line)
      },
    ],
    [/^If the client is a workload/, async () => expectWorks(await readDelivered(migration))],
    [
      /^Add an entry under "accounts"/,
      (_, lines) =>
        editFile(shop, 'accountset.yaml', (text) => text.replace('  accounts:\n', `$&${lines.join('\n')}\n`)),
    ],
  ])
  expect(verified?.code).toBe(1)
  expect(verified?.stdout.replace(/\s+/g, ' ')).toContain(`${name}/cronjob/backup has the revoked password`)
  const [, username = '', password = ''] = /username: (.*)\npassword: (.*)/.exec(printed.at(-1) ?? '') ?? []
  await expectWorks({ username, password })
  expect(application.newestPod()).toBe(running)
}

async function abandon(migration: Migration, readme: string, strategy: Strategy): Promise<void> {
  const { shop, canLogIn, oldCredentials, application, failures } = migration
  const delivered = await readDelivered(migration)
  expect(failures).toEqual([])
  await followSection(migration, readme, 'Abandoning the import')
  // The README warns that the revocation interrupts a kept user's sessions.
  if (strategy === 'dual-password') failures.length = 0

  expect(await canLogIn(oldCredentials)).toBe(true)
  expect(await canLogIn(delivered)).toBe(strategy === 'keep')
  expect(JSON.stringify(application.newestPod().variables)).toContain(oldCredentials.password)
  const secrets = (await listSecrets(migration)).map(({ metadata }) => metadata.name)
  expect(secrets).toEqual(['admin', `${shop.name}-web`])
  expect(
    await run(shop, `kubectl get accountsets,logins -n ${shop.name} -o name ${shop.cluster.flags}`),
  ).toBe('')
}

describe.each([
  { strategy: 'alternate', choice: 'keep', next: 'keep' },
  { strategy: 'keep', choice: 'new', next: 'alternate' },
  { strategy: 'dual-password', choice: 'new', next: 'replace' },
] as const)('$strategy', ({ strategy, choice, next }) => {
  /** Follows all steps but the last, and waits until the old pod is gone. */
  async function startAndDeploy() {
    const migration = await start(strategy)
    const { shop } = migration
    await follow(shop, (await migration.plan()).slice(0, -1))
    await migration.application.settle()
    return { migration, readme: await migration.readFile('README.md') }
  }

  test('"Finishing with GitOps", and then "A forgotten client"', async () => {
    const { migration, readme } = await startAndDeploy()
    await finishWithGitOps(migration, readme)
    await migration.expectFinished()
    await helpForgottenClient(migration, readme)
    await migration.expectFinished()
  })

  test('"Abandoning the import", as part of "Changing the strategy"', async () => {
    const { migration, readme } = await startAndDeploy()
    // `verify` would stop at the code that has the old user as its definer.
    if (next === 'replace')
      await asAdministrator(migration.shop, ['DROP VIEW summary', 'DROP FUNCTION twice', 'DROP TRIGGER note'])
    await followSection(migration, readme, 'Changing the strategy', [
      [/abandon the import as described above/, () => abandon(migration, readme, strategy)],
      [/^Delete the folder/, () => rm(pathOf(migration.shop), { recursive: true })],
      [/^Run the same import command again/, () => migration.plan(`--strategy ${choice}`)],
      [
        /^Follow the new steps/,
        async () => followSection(migration, await migration.readFile('README.md'), 'Steps'),
      ],
    ])
    expect(JSON.parse(await migration.readFile('import.json')).applications).toMatchObject([
      { strategy: next },
    ])
    await migration.expectFinished(next)
  })
})
