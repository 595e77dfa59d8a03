/**
 * A laptop and a production database, for docs/people/connecting-with-kubectl.md. The AccountSet `db/orders` is reached through
 * a real tunnel. As in the production checklist, its clients use `verify-full`, and its certificate names only the Service.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished } from 'vitest'
import type { KeyPair } from '../support/certificates.ts'
import { setsIn, startAccountSetPlace } from '../support/control-plane/account-set-place.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { type DatabaseServer, HOST } from '../support/databases/server.ts'
import { socketFolder } from '../support/network/socket-folder.ts'
import { ended } from '../support/processes/cli.ts'
import { buildPlugins } from '../support/processes/plugins.ts'
import { bareEnv, startProgram } from '../support/processes/program.ts'
import { ROOT } from '../support/root.ts'
import { serveAsPod } from './stand-in-kubelet.ts'

const SERVICE = 'orders.db.svc'
const ACCOUNTS = [
  { name: 'jane', access: 'read' },
  { name: 'dba', access: 'owner' },
  { name: 'web', access: 'owner' },
]

export type ToolsPlace = Awaited<ReturnType<typeof startToolsPlace>>
export type Laptop = Awaited<ReturnType<ToolsPlace['openLaptop']>>

/** Overwrites the server's certificate and key. The caller makes the server reload them. */
export async function certifyService({ authority }: DatabaseServer, files: KeyPair): Promise<void> {
  const pair = await authority.serverFor([SERVICE])
  for (const file of ['certFile', 'keyFile'] as const)
    await writeFile(files[file], await readFile(pair[file]))
}

export async function startToolsPlace({ endpoint }: DatabaseServer) {
  const [place, plugins] = await Promise.all([
    startAccountSetPlace(async () => ({ MINTONCE_EXPIRY: 'timer' })),
    buildPlugins(),
  ])
  const { plane, admin } = place
  const operator = await startProgram(
    [join(plugins.bin, 'mintonce'), 'operator', `--kubeconfig=${place.kubeconfig}`, '--port=0'],
    { ready: /"event":"started"/, env: { MINTONCE_LISTEN_ADDRESS: HOST } },
  )
  const awaitReady = (namespace: string) =>
    succeed(plane, ['-n', namespace, 'wait', '--for=condition=Ready', '--timeout=2m', 'accountset/orders'])
  const addTeams = (teams: readonly object[]) =>
    admin.change(`${setsIn('db')}/orders`, ({ spec }) => {
      spec.teams = [...(spec.teams ?? []), ...teams]
    })

  await place.createNamespace('db', endpoint)
  await place.createSet('db', 'orders', ACCOUNTS, {
    engine: endpoint.engine,
    database: 'app',
    createDatabase: true,
    // The operator runs outside the cluster, where it cannot use the name in the certificate.
    tls: { caSecret: 'ca', mode: 'verify-ca' },
    // The port of the stand-in pod, whatever the engine.
    clientHost: `${SERVICE}:5432`,
    clientTLS: { mode: 'verify-full' },
  })
  await addTeams([{ name: 'analysts', access: 'read', maxTTL: '8h' }])
  await awaitReady('db')

  /** A home folder and a shell, which end with the test. `bins` are the folders of the user's tools. */
  async function openLaptop(bins: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    await serveAsPod(admin, endpoint.port)
    const home = await socketFolder()
    await symlink(join(ROOT, 'examples'), join(home, 'examples'))
    const folders = [plugins.bin, dirname(plane.binaries.kubectl), dirname(process.execPath), ...bins]
    const env = bareEnv({
      HOME: home,
      TMPDIR: home,
      KUBECONFIG: plane.kubeconfig,
      KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
      KUBERC: 'off',
      PATH: [...folders, process.env.PATH].join(delimiter),
      ...variables,
    })
    // A busy machine can exceed the default wait.
    const mint = `kubectl mint --kubeconfig=${plane.kubeconfig} --wait=2m`
    const shell = (script: string) =>
      spawn('bash', ['--norc', '-euo', 'pipefail', '-c', script.replaceAll('kubectl mint', mint)], {
        cwd: home,
        env,
      })

    function attempt(script: string) {
      const child = shell(script)
      child.stdin.end()
      return ended(child)
    }

    /** Returns the output of a script, which must succeed without a warning. */
    async function run(script: string): Promise<string> {
      const { code, stdout, stderr } = await attempt(script)
      expect(code, stdout + stderr).toBe(0)
      expect(stderr).not.toContain('warning: ')
      return stdout
    }

    /** Leaves one command running in another terminal. */
    function start(line: string) {
      const child = shell(`exec ${line}`)
      const closed = once(child, 'close')
      let stderr = ''
      child.stderr.on('data', (chunk) => {
        stderr += chunk
      })
      child.stdin.on('error', () => undefined)
      const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
      const readLine = async (): Promise<string | undefined> => (await lines.next()).value
      async function stop(): Promise<void> {
        child.kill('SIGTERM')
        // A command that has outlived its plugin still has the pipes.
        child.stdin.destroy()
        await closed
      }
      onTestFinished(stop)
      function ask(input: string) {
        child.stdin.write(`${input}\n`)
        return readLine()
      }
      return { ask, readLine, stop, stderr: () => stderr }
    }
    return { home, attempt, run, start }
  }

  return {
    ...place,
    addTeams,
    awaitReady,
    openLaptop,
    async stop() {
      await operator.stop()
      await Promise.all([plugins.remove(), place.stop()])
    },
  }
}

/**
 * Follows the notice before the expiry, for a client that answers each line of SQL and exits when its session is lost.
 * It mints again without waiting for the notice, so that it does not race with the expiry.
 */
export async function expectRenewalToKeepSession({ start }: Laptop, client: string): Promise<void> {
  const renewed = start(`kubectl mint -n db orders.analysts --ttl=1m -- ${client}`)
  expect(await renewed.ask('SELECT 1;'), renewed.stderr()).toBe('1')
  const hold = start('kubectl mint -n db orders.analysts --hold')
  expect(await hold.readLine(), hold.stderr()).toBe(`host: ${HOST}`)
  // This password expires later, so the end of its session shows that the first expiry time has had its effect too.
  const control = start(`kubectl mint -n db orders.jane --ttl=1m -- ${client}`)
  expect(await control.ask('SELECT 1;'), control.stderr()).toBe('1')

  await expect.poll(renewed.stderr).toContain('mint orders.analysts again with --hold in another terminal')
  await expect.poll(() => control.ask('SELECT 1;'), { interval: 1000 }).toBeUndefined()
  expect(await renewed.ask('SELECT 2;'), renewed.stderr() + hold.stderr()).toBe('2')
}
