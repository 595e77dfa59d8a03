/** Runs `mintonce import` against a real server, and follows its printed steps in a cluster in memory. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { serversThrough } from '../../../cli/import/open-server.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'
import { type Login, runOnce } from '../../support/databases/server.ts'
import { importFrom, runInProcess } from '../../support/in-memory/import-world.ts'
import type { Anything } from '../../support/kube.ts'
import { type PrintedStep, stepsIn } from '../../support/pages/import-steps.ts'
import type { Kit } from '../account-sets/kit.ts'
import { type Cluster, createCluster } from './cluster.ts'
import { flagsOf, type Run, serverObjectsOf, tunnelTo } from './kit.ts'

interface Setup extends Omit<Run, 'server'> {
  readonly kit: Kit
  /** No output and no file may have these, nor the admin password or a minted one. */
  readonly passwords?: readonly string[]
  /** Runs the printed SQL. The default is the server's superuser. */
  readonly sqlUser?: Login
  /** Runs a line that starts with `sh`, such as a handover. */
  readonly runScript?: (imported: {
    steps: readonly PrintedStep[]
    folder: string
  }) => Promise<{ code: number | null; stderr: string }>
  readonly upgradeRelease?: (imported: { cluster: Cluster; folder: string }) => Promise<void>
}

export type Migration = Awaited<ReturnType<typeof startMigration>>

/** Where a run of the steps has stopped. `step` is its title. */
interface Stop {
  readonly step: string
  readonly output: string
}

export async function startMigration(setup: Setup) {
  const { kit, admin, objects = [], passwords = [] } = setup
  const run = { ...setup, server: kit.server() }
  const cluster = createCluster(kit, admin, [...serverObjectsOf(run), ...objects])
  const services = {
    fetch: cluster.fetch,
    mintonce: cluster.mintonce,
    withServer: serversThrough(tunnelTo(run.server)),
  }

  function expectNoPassword(text: string): void {
    const minted = cluster.objects
      .filter(({ kind, metadata }) => kind === 'Secret' && metadata.annotations)
      .map(({ data }) => atob(data.password ?? ''))
    for (const password of [admin.password, ...passwords, ...minted].filter(Boolean))
      expect(text).not.toContain(password)
    expect(text).not.toMatch(/SCRAM-SHA-256\$|\*[0-9A-F]{40}|\$A\$0/)
  }

  const imported = await importFrom([], flagsOf(run), services)
  expectNoPassword([imported.stdout, imported.stderr, ...Object.values(imported.files)].join())
  expect(cluster.writes).toEqual([])
  const { folder } = imported
  const outputs = [imported.stdout]
  const steps = stepsIn(imported.stdout)
  const read = async (file: string): Promise<readonly Anything[]> =>
    parseManifests(await readFile(join(folder, file), 'utf8').catch(() => ''), () => undefined)

  /** Runs `mintonce import prepare`, `verify` or `finish`. `text` is all that it has printed, on one line. */
  async function command(name: string, ...flags: readonly string[]) {
    const result = await runInProcess(['import', name, folder, ...flags], services)
    expectNoPassword(result.stdout + result.stderr)
    outputs.push(result.stdout)
    return { ...result, text: `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ') }
  }

  async function apply(): Promise<void> {
    for (const file of ['accountset.yaml', 'logins.yaml'])
      for (const object of await read(file)) cluster.put(object)
    await cluster.reconcile()
  }

  /** Returns the output of a line that fails. */
  async function runLine(line: string): Promise<string | undefined> {
    const [program, ...words] = line.split(' ')
    if (program === 'mintonce')
      return command(words[1] ?? '').then(({ code, text }) => (code === 0 ? undefined : text))
    if (setup.upgradeRelease && line.includes('helm upgrade'))
      return setup.upgradeRelease({ cluster, folder }).then(() => undefined)
    if (program === 'sh')
      return setup
        .runScript?.({ steps, folder })
        .then(({ code, stderr }) => (code === 0 ? undefined : stderr))
    if (line.startsWith('kubectl apply -k')) return apply().then(() => undefined)
    return runKubectl(line)
  }

  async function runKubectl(line: string): Promise<string | undefined> {
    const [, , namespace = '', verb, ...rest] = line.split(' ')
    if (verb === 'patch') await cluster.patch(namespace, rest[0] ?? '', rest[2] ?? '')
    else if (verb === 'wait') {
      const [kind = '', name = ''] = rest.at(-1)?.split('/') ?? []
      const [condition] = cluster.find(kind, namespace, name).status?.conditions ?? []
      if (condition?.status !== 'True') return `${kind}/${name} is not ready: ${condition?.message}`
    } else if (verb !== 'rollout') throw new Error(`the cluster in memory cannot run: ${line}`)
    return undefined
  }

  /** Like a careless reader, it skips the steps that only a person can do. Undefined if every command has succeeded. */
  async function follow(some: readonly PrintedStep[] = steps): Promise<Stop | undefined> {
    for (const { title, language, lines } of some) {
      if (language === 'sql') await runSql(setup, lines)
      for (const line of language === 'sh' ? lines : []) {
        const output = await runLine(line)
        if (output !== undefined) return { step: title, output }
      }
    }
    return undefined
  }

  async function rotateAll(): Promise<void> {
    for (const login of cluster.objects.filter(({ kind }) => kind === 'Login')) await cluster.rotate(login)
  }

  const comparison = steps.findIndex(({ lines }) => lines[0]?.startsWith('mintonce import verify'))
  const plan = JSON.parse(imported.files['import.json'] ?? '{"applications": []}')
  return {
    ...imported,
    text: `${imported.stdout} ${imported.stderr}`.replace(/\s+/g, ' '),
    strategies: plan.applications.map(({ strategy }: Anything) => strategy) as readonly string[],
    /** These leave the application untouched. */
    stepsBeforeVerify: comparison < 0 ? steps : steps.slice(0, comparison),
    stepsFromVerify: comparison < 0 ? [] : steps.slice(comparison),
    ...{ cluster, outputs, steps, read, command, apply, follow, rotateAll },
  }
}

async function runSql({ kit, sqlUser, database }: Setup, lines: readonly string[]): Promise<void> {
  if (sqlUser) await runOnce(await kit.connect(sqlUser.username, sqlUser.password, { database }), ...lines)
  else for (const sql of lines) await kit.asAdmin(sql)
}
