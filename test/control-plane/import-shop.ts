/**
 * What the tests of `import` share. The API server, the mint service, the Login controller, the operator, kubectl and
 * the databases are real. The pods are imitated.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, vi } from 'vitest'
import { setsIn, startAccountSetPlace } from '../support/control-plane/account-set-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { HOST, runOnce } from '../support/databases/server.ts'
import type { PrintedStep } from '../support/pages/import-steps.ts'
import { command, type Finished } from '../support/processes/command.ts'
import { buildPlugins } from '../support/processes/plugins.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { enter, type Family, type Host } from './import-layout.ts'

export const SOON = { timeout: 120_000, interval: 300 }
export const NO_LOGIN = /authentication failed|not permitted to log in|Access denied|is locked/

export type Cluster = Awaited<ReturnType<typeof startCluster>>

export async function startCluster(operatorFlags: readonly string[] = []) {
  // Each server and program has a listener that stops it when this process ends.
  process.setMaxListeners(20)
  const [place, plugins] = await Promise.all([startAccountSetPlace(), buildPlugins()])
  const { plane } = place
  const controllers: Running[] = []

  /** Its context has the same name as the administrator's. */
  async function kubeconfigOf(namespace: string, serviceAccount: string): Promise<string> {
    const config = JSON.parse(await readFile(plane.kubeconfig, 'utf8'))
    config.users[0].user = { token: await plane.tokenOf(namespace, serviceAccount) }
    const file = join(plane.folder, `${namespace}.${serviceAccount}.kubeconfig`)
    await writeFile(file, JSON.stringify(config))
    return file
  }
  async function start(program: string, serviceAccount: string, ...flags: readonly string[]): Promise<void> {
    const flag = `--kubeconfig=${await kubeconfigOf('mintonce', serviceAccount)}`
    const ready = /"event":"started"/
    controllers.push(await startProgram([join(plugins.bin, 'mintonce'), program, flag, ...flags], { ready }))
  }
  async function stop(): Promise<void> {
    await Promise.all(controllers.map((program) => program.stop()))
    await Promise.all([plugins.remove(), place.stop()])
  }

  try {
    await plane.apply(await build('deploy/logins', plane))
    await succeed(plane, ['wait', '--for=condition=Established', 'crd', '--all'])
    await Promise.all([
      start('deliver', 'mintonce-logins'),
      start('operator', 'mintonce-operator', ...operatorFlags),
    ])
  } catch (error) {
    await stop()
    throw error
  }
  const context = JSON.parse(await readFile(plane.kubeconfig, 'utf8'))['current-context']
  const flags = `--kubeconfig=${plane.kubeconfig} --context=${context}`
  return { place, plugins, controllers, flags, kubeconfigOf, stop }
}

/** One layout on one server. `name` is that of its namespace, its AccountSet and its folder. */
export interface Shop {
  readonly cluster: Cluster
  readonly host: Host
  readonly family: Family
  readonly name: string
  readonly database: string
}

export const readSet = ({ cluster, name }: Shop) => cluster.place.admin.get(`${setsIn(name)}/${name}`)

export const pathOf = ({ cluster, name }: Shop, file = ''): string =>
  join(cluster.place.plane.folder, name, file)

/** Returns the new text. */
export async function editFile(shop: Shop, file: string, edit: (text: string) => string): Promise<string> {
  const before = await readFile(pathOf(shop, file), 'utf8')
  const after = edit(before)
  expect(after, `the edit of ${file}`).not.toBe(before)
  await writeFile(pathOf(shop, file), after)
  return after
}

/** Where the printed commands run. */
export function shellOf({ cluster: { place, plugins }, host }: Shop) {
  const { folder, kubeconfig, binaries } = place.plane
  const env = {
    PATH: [plugins.bin, dirname(binaries.kubectl), host.bin, process.env.PATH].join(':'),
    KUBECONFIG: kubeconfig,
    KUBECACHEDIR: join(folder, 'kubectl-cache'),
    KUBERC: 'off',
  }
  return { cwd: folder, env }
}

/** Runs a line in a shell. It may fail. */
export const attempt = (shop: Shop, line: string): Promise<Finished> =>
  command('sh', ['-c', line], shellOf(shop))

/** Runs a line in a shell, and returns what it prints. */
export async function run(shop: Shop, line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(shop, line)
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0)
  return stdout
}

export const asAdministrator = async ({ host, database }: Shop, statements: readonly string[]) =>
  runOnce(await enter(host, database, host.admin), ...statements)

export async function createNamespace({ cluster: { place }, host, name }: Shop): Promise<void> {
  const path = `/api/v1/namespaces/${name}`
  await place.admin.create('/api/v1/namespaces', { metadata: { name } })
  await vi.waitFor(() => place.admin.get(`${path}/serviceaccounts/default`), SOON)
  const stringData = { ...host.admin, 'ca.crt': host.server.endpoint.tls.ca }
  await place.admin.create(`${path}/secrets`, { metadata: { name: 'admin' }, stringData })
}

/** The arguments of `mintonce`. */
export function importLineOf({ cluster, host, name, database }: Shop): string {
  const { engine, port } = host.server.endpoint
  const server = `--engine ${engine} --admin-secret admin --host ${HOST} --port ${port} --database ${database}`
  return `import -n ${name} ${server} ${cluster.flags}`
}

/** Every command that talks to the cluster must name it as `import` was told to. Returns what the last command prints. */
export async function follow(shop: Shop, steps: readonly PrintedStep[]): Promise<string> {
  let printed = ''
  for (const { title, language, lines } of steps) {
    expect(lines, `a step that only a person can do: ${title}`).not.toEqual([])
    if (language === 'sql') await asAdministrator(shop, lines)
    for (const line of language === 'sh' ? lines : []) {
      const script = line.startsWith('sh ') ? await readFile(pathOf(shop, 'psql.sh'), 'utf8') : line
      for (const call of script.match(/(^|[(|] ?)(kubectl|mintonce) .*/gm) ?? [])
        expect(call).toContain(shop.cluster.flags)
      printed = await run(shop, line)
    }
  }
  return printed
}
