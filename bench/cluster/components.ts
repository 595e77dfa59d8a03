/** The three components as processes, with the commands, settings and memory limits of their manifests. Needs Linux. */
import { existsSync, readFileSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseAllDocuments } from 'yaml'
import { GROUP } from '../../test/support/control-plane/aggregated.ts'
import { registerApiService, SERVICE_HOST } from '../../test/support/control-plane/api-service.ts'
import type { ControlPlane } from '../../test/support/control-plane/start.ts'
import { startProgram } from '../../test/support/processes/program.ts'
import { ROOT } from '../../test/support/root.ts'
import { imageFlags } from '../image-flags.ts'
import { say } from '../measure.ts'
import { readProcess } from './processes.ts'

export const COMPONENTS = {
  mint: { title: 'the mint service', account: 'mintonce', manifests: 'standalone/service' },
  logins: { title: 'the Login controller', account: 'mintonce-logins', manifests: 'logins' },
  operator: { title: 'the operator', account: 'mintonce-operator', manifests: 'operator' },
} as const

export type ComponentName = keyof typeof COMPONENTS
export const NAMES = Object.keys(COMPONENTS) as readonly ComponentName[]
export const userOf = (name: ComponentName): string =>
  `system:serviceaccount:mintonce:${COMPONENTS[name].account}`

export interface Build {
  /** Has the build in `dist`. Without its own `deploy`, the manifests of this repository apply. */
  readonly folder: string
  /** More flags for Node. */
  readonly nodeFlags?: readonly string[]
}

export interface Host {
  readonly plane: ControlPlane
  /** The port in the APIService. */
  readonly mintPort: number
}

/** The kubelet's first delay. */
const RESTART_MS = 10_000
const SAMPLE_MS = 1000

const requestToken = (plane: ControlPlane, name: ComponentName): Promise<string> =>
  plane.tokenOf('mintonce', COMPONENTS[name].account)

async function connectMintService({ plane, mintPort }: Host) {
  const tokenFile = join(plane.folder, 'mint.token')
  await writeFile(tokenFile, await requestToken(plane, 'mint'))
  const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST, 'localhost'])
  const env = {
    PORT: String(mintPort),
    MINTONCE_METRICS_PORT: '0',
    MINTONCE_DRAIN_SECONDS: '0',
    MINTONCE_TLS_CERT_FILE: certFile,
    MINTONCE_TLS_KEY_FILE: keyFile,
    MINTONCE_KUBE_URL: plane.url,
    MINTONCE_KUBE_CA_FILE: plane.caFile,
    MINTONCE_KUBE_TOKEN_FILE: tokenFile,
  }
  return { env, args: [], ready: /"event":"listening"/ }
}

export async function kubeconfigOf(plane: ControlPlane, name: ComponentName): Promise<string> {
  const file = join(plane.folder, `${name}.kubeconfig`)
  const config = {
    clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
    users: [{ name, user: { token: await requestToken(plane, name) } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  }
  await writeFile(file, JSON.stringify(config))
  return file
}

async function connectController({ plane }: Host, name: ComponentName) {
  const args = [`--kubeconfig=${await kubeconfigOf(plane, name)}`, '--port=0']
  return { env: {}, args, ready: /"started".*"port":(\d+)/ }
}

async function readContainer(folder: string, name: ComponentName) {
  const root = existsSync(join(folder, 'deploy')) ? folder : ROOT
  const file = join(root, 'deploy', COMPONENTS[name].manifests, 'deployment.yaml')
  const [manifest] = parseAllDocuments(await readFile(file, 'utf8'))
  const [{ command, args = [], env = [], resources }] = manifest?.toJS().spec.template.spec.containers ?? []
  const variables = Object.fromEntries(env.map(({ name, value }: Record<string, string>) => [name, value]))
  const [nodeOptions = '', ...entryFlags] = await imageFlags()
  const [, ...program]: string[] = command ?? ['node', ...entryFlags, 'dist/node.js']
  return {
    program: [...program, ...args],
    env: {
      NODE_OPTIONS: nodeOptions,
      NODE_ENV: 'production',
      MALLOC_MMAP_THRESHOLD_: '131072',
      ...variables,
    },
    limitMiB: Number.parseInt(resources.limits.memory, 10),
  }
}

export type Component = Awaited<ReturnType<typeof startComponent>>

let started = 0

/**
 * Restarts the process if it dies, as the kubelet does. Only the heap is limited, so that the peak shows by how much a
 * component exceeds its limit.
 */
export async function startComponent(host: Host, name: ComponentName, { folder, nodeFlags = [] }: Build) {
  const { program, env, limitMiB } = await readContainer(folder, name)
  const access = await (name === 'mint' ? connectMintService(host) : connectController(host, name))
  const flags = [`--max-old-space-size=${limitMiB}`, ...nodeFlags]
  async function launch() {
    const logFile = join(host.plane.folder, `${name}.${++started}.log`)
    const running = await startProgram([process.execPath, ...flags, ...program, ...access.args], {
      cwd: folder,
      env: { ...env, ...access.env, MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
      ready: access.ready,
      logFile,
    })
    return { ...running, logFile, cpuMs: 0 }
  }

  let current = await launch()
  const totals = { earlierCpuMs: 0, peakMiB: 0, unreclaimableMiB: 0, deaths: 0 }
  const stopping = new AbortController()

  /** False if the process has ended. */
  function sample(): boolean {
    const usage = readProcess(current.pid)
    if (!usage) return false
    current.cpuMs = usage.cpuMs
    totals.peakMiB = Math.max(totals.peakMiB, usage.peakMiB)
    totals.unreclaimableMiB = Math.max(totals.unreclaimableMiB, usage.unreclaimableMiB)
    return true
  }

  async function supervise({ signal }: AbortController): Promise<void> {
    for (; ; await sleep(SAMPLE_MS, undefined, { signal })) {
      if (sample()) continue
      totals.deaths += 1
      const log = readFileSync(current.logFile, 'utf8')
      say(`${COMPONENTS[name].title} has died: ${/FATAL ERROR.*/.exec(log)?.[0] ?? log.slice(-500)}`)
      await sleep(RESTART_MS, undefined, { signal })
      const next = await launch()
      totals.earlierCpuMs += current.cpuMs
      current = next
    }
  }
  const supervision = supervise(stopping).catch((error) => {
    if (!stopping.signal.aborted) say(`${COMPONENTS[name].title} did not start again: ${error}`)
  })

  if (name === 'mint') await registerApiService(host.plane, host.mintPort, GROUP)
  return {
    process: () => ({ pid: current.pid, logFile: current.logFile }),
    /** Whether the watches of a controller work. */
    isWatching: (): Promise<boolean> =>
      fetch(`http://127.0.0.1:${current.found[1]}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    /** Since the first start. */
    usage() {
      sample()
      const { earlierCpuMs, ...rest } = totals
      return { cpuMs: earlierCpuMs + current.cpuMs, limitMiB, ...rest }
    },
    async stop(signal?: NodeJS.Signals): Promise<void> {
      stopping.abort()
      await supervision
      await current.stop(signal)
    },
  }
}
