import { rmSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Certificates, createCertificates } from '../certificates.ts'
import { type Daemon, onProcessEnd, startDaemon } from '../processes/daemon.ts'
import { freePorts } from '../processes/ports.ts'
import { removeAbandoned } from '../tools/cache.ts'
import { controlPlanePrograms } from '../tools/programs.ts'
import { writeKubeconfig } from './client.ts'
import { type ControlPlane, connect } from './control-plane.ts'
import { platformCrds } from './crds.ts'
import { definitionsAreServed } from './established.ts'
import { AUDIT_POLICY, apiServerFlags, controllerManagerFlags, etcdFlags, type Ports } from './settings.ts'

export type { ControlPlane } from './control-plane.ts'

interface StartOptions {
  /** Leave out the kinds of Flux and the platform. */
  readonly isPlain?: boolean
  /** Further CAs for users' certificates, in PEM. */
  readonly moreUserCas?: string
  /** The front proxy's common names. kube-apiserver would add a second flag to the first. */
  readonly allowedNames?: string
  /** Extra flags for kube-apiserver. They override the defaults. */
  readonly apiServerFlags?: readonly string[]
  /** The same for kube-controller-manager. */
  readonly controllerManagerFlags?: readonly string[]
}

const FOLDER_PREFIX = 'mintonce-control-plane.'
const READY_TIMEOUT_MS = 180_000
const POLL_MS = 50

/** etcd, kube-apiserver and kube-controller-manager on loopback, with the definitions of Flux and the platform. */
export async function startControlPlane(options: StartOptions = {}): Promise<ControlPlane> {
  const binaries = await controlPlanePrograms()
  await removeAbandoned(tmpdir(), FOLDER_PREFIX)
  const folder = await mkdtemp(join(tmpdir(), `${FOLDER_PREFIX}${process.pid}.`))
  const daemons: Daemon[] = []
  const closers: (() => void)[] = []
  const forget = onProcessEnd(() => {
    for (const { kill } of daemons) kill()
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  })

  async function stop(): Promise<void> {
    for (const close of closers) close()
    await Promise.all(daemons.map((daemon) => daemon.end()))
    await rm(folder, { recursive: true, force: true, maxRetries: 3 })
    forget()
  }

  try {
    const [etcd = 0, etcdPeer = 0, apiServer = 0] = await freePorts(3)
    const ports = { etcd, etcdPeer, apiServer }
    const certificates = await createCertificates(folder)
    const { close, ...connected } = await connect(folder, binaries, certificates, ports)
    closers.push(close)
    await startParts(connected, certificates, ports, daemons, options)
    return { ...connected, stop }
  } catch (error) {
    await stop()
    throw error
  }
}

async function startParts(
  plane: Omit<ControlPlane, 'stop'>,
  certificates: Certificates,
  ports: Ports,
  daemons: Daemon[],
  options: StartOptions,
): Promise<void> {
  const { folder, binaries, adminFetch, url } = plane
  const start = async (name: string, program: string, flags: readonly string[]) => {
    daemons.push(await startDaemon(name, program, flags, join(folder, `${name}.log`)))
  }
  const answers = (path: string) => async () => (await adminFetch(new Request(`${url}${path}`))).ok

  await writeFile(join(folder, 'audit-policy.json'), JSON.stringify(AUDIT_POLICY))
  await start('etcd', binaries.etcd, etcdFlags(folder, ports))
  await writeFile(join(folder, 'user-cas.crt'), [plane.ca, options.moreUserCas ?? ''])
  const flags = [
    ...apiServerFlags(folder, ports, certificates),
    `--requestheader-allowed-names=${options.allowedNames ?? 'front-proxy-client'}`,
    ...(options.apiServerFlags ?? []),
  ]
  await start('kube-apiserver', binaries.kubeApiserver, flags)
  await until('kube-apiserver is ready', answers('/readyz'), daemons)

  // The garbage collector looks for new kinds when it starts, and then every 30 s only.
  if (!options.isPlain) {
    await plane.apply(await platformCrds())
    await definitionsAreServed(plane)
  }

  const file = join(folder, 'controller-manager.kubeconfig')
  const kubeconfig = await writeKubeconfig(file, url, plane.caFile, certificates.controllerManager)
  const managerFlags = [
    ...controllerManagerFlags(kubeconfig, certificates),
    ...(options.controllerManagerFlags ?? []),
  ]
  await start('kube-controller-manager', binaries.kubeControllerManager, managerFlags)
  const firstWork = answers('/api/v1/namespaces/default/serviceaccounts/default')
  await until('kube-controller-manager works', firstWork, daemons)
}

/** Waits for `check`. Throws with the daemons' logs if one exits or time runs out. */
export async function until(
  what: string,
  check: () => Promise<boolean>,
  daemons: readonly Daemon[],
): Promise<void> {
  const deadline = performance.now() + READY_TIMEOUT_MS
  for (;;) {
    if (await check().catch(() => false)) return
    for (const { name, isRunning, lastLines } of daemons) {
      if (!isRunning()) throw new Error(`${name} ended before ${what}:\n${await lastLines()}`)
    }
    if (performance.now() > deadline) {
      const logs = await Promise.all(
        daemons.map(async ({ name, lastLines }) => `${name}:\n${await lastLines()}`),
      )
      throw new Error(
        `timed out after ${READY_TIMEOUT_MS / 1000} s waiting until ${what}\n${logs.join('\n')}`,
      )
    }
    await sleep(POLL_MS)
  }
}
