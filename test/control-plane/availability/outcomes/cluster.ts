/** A control plane with one build of the mint service and both controllers, and the database servers. */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect } from 'vitest'
import { createClient } from '../../../../src/client/client.ts'
import { KUBE_ORIGIN } from '../../../../src/k8s/send.ts'
import { startRealApiServer } from '../../../support/backends/real-api-server.ts'
import { PATIENT } from '../../../support/backends/settings.ts'
import { GROUP } from '../../../support/control-plane/aggregated.ts'
import { registerApiService, SERVICE_HOST } from '../../../support/control-plane/api-service.ts'
import { succeed } from '../../../support/control-plane/stand-ins.ts'
import { adminOf } from '../../../support/kube.ts'
import { command } from '../../../support/processes/command.ts'
import { startEntry } from '../../../support/processes/entry.ts'
import { buildPlugins } from '../../../support/processes/plugins.ts'
import { type Running, startProgram } from '../../../support/processes/program.ts'
import { ROOT } from '../../../support/root.ts'
import { buildRelease, LAST_RELEASE } from '../../../support/tools/releases.ts'
import { CHANGE_FREEZE } from './change-freeze.ts'
import { createClock } from './checker/clock.ts'
import { startServer } from './servers.ts'
import { startWatchCache } from './watch-cache.ts'

export type Cluster = Awaited<ReturnType<typeof startCluster>>
export type Version = 'current' | 'last-release'
export type Stops = (() => Promise<unknown>)[]

/** `TEST_LAST_RELEASE=1` shows what the checker finds in the last release. */
const DEFAULT_VERSION: Version = process.env.TEST_LAST_RELEASE === '1' ? 'last-release' : 'current'

async function findBuild(version: Version, stops: Stops) {
  if (version === 'last-release') {
    const root = await buildRelease(LAST_RELEASE)
    return { root, bin: join(root, 'bin') }
  }
  const { bin, remove } = await buildPlugins()
  stops.push(remove)
  return { root: ROOT, bin }
}

async function startKubernetes(version: Version, stops: Stops) {
  const { root, bin } = await findBuild(version, stops)
  const api = await startRealApiServer({
    // On a busy machine, flow control would queue the controllers' calls but not the checker's, whose clock would run on.
    apiServerFlags: ['--audit-log-path=', '--enable-priority-and-fairness=false'],
    controllerManagerFlags: [
      '--controllers=replicaset-controller,statefulset-controller,job-controller',
      '--kube-api-qps=200',
      '--kube-api-burst=400',
    ],
  })
  stops.push(api.stop)
  const { plane } = api

  const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST, 'localhost'])
  const settings = {
    ...PATIENT,
    MINTONCE_API_GROUP: GROUP,
    MINTONCE_TLS_CERT_FILE: certFile,
    MINTONCE_TLS_KEY_FILE: keyFile,
    MINTONCE_FRONT_PROXY: 'on',
  }
  const mintService = await startEntry(api, settings, { file: join(bin, '../dist/node.js') })
  stops.push(mintService.stop)
  await registerApiService(plane, mintService.port, GROUP)
  for (const folder of ['deploy/operator', 'deploy/logins'])
    await plane.apply((await plane.kubectl(['kustomize', join(root, folder)])).stdout)
  await plane.apply(CHANGE_FREEZE)
  await succeed(plane, ['wait', '--for=condition=Established', 'crd', '--all'])

  const programs: Pick<Running, 'output'>[] = [mintService]
  async function startController(name: string, serviceAccount: string, ...flags: readonly string[]) {
    const config = JSON.parse(await readFile(plane.kubeconfig, 'utf8'))
    config.users[0].user = { token: await plane.tokenOf('mintonce', serviceAccount) }
    const file = join(plane.folder, `${serviceAccount}.kubeconfig`)
    await writeFile(file, JSON.stringify(config))
    const line = [join(bin, 'mintonce'), name, `--kubeconfig=${file}`, ...flags] as const
    const controller = await startProgram(line, { ready: /"event":"started"/ })
    stops.push(controller.stop)
    programs.push(controller)
    return controller
  }
  const startOperator = () => startController('operator', 'mintonce-operator', '--resync=15s')
  let operator = startOperator()
  await Promise.all([startController('deliver', 'mintonce-logins'), operator])
  const cache = await startWatchCache(plane)
  stops.push(cache.stop)

  const env = {
    PATH: [bin, dirname(plane.binaries.kubectl), dirname(process.execPath), process.env.PATH].join(':'),
    KUBECONFIG: plane.kubeconfig,
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
  }
  const mintonce = createClient({ baseUrl: KUBE_ORIGIN, fetch: plane.adminFetch, group: GROUP })
  return {
    plane,
    cache,
    admin: adminOf(plane.adminFetch),
    mintonce,
    awaitEndOfRound: createClock(() => mintonce.list('default')),
    /** As a node drain does. Concurrent scenarios share the operator, so their restarts take turns. */
    async restartOperator(): Promise<void> {
      operator = operator.then(async ({ stop }) => {
        expect(await stop('SIGTERM'), 'the exit code of the operator').toBe(0)
        return startOperator()
      })
      await operator
    },
    readLogs: () => programs.map(({ output }) => output()).join(),
    /** Runs a command line as the cluster administrator. */
    shell: (line: string) => command('sh', ['-c', line], { cwd: plane.folder, env }),
  }
}

export async function startCluster(stops: Stops, version = DEFAULT_VERSION) {
  const starting = [
    startKubernetes(version, stops),
    startServer('postgresql', stops),
    startServer('mariadb', stops),
  ] as const
  // After a failure, the other parts must still register their stops.
  await Promise.allSettled(starting)
  const [kubernetes, postgresql, mariadb] = await Promise.all(starting)
  return { ...kubernetes, postgresql, mariadb }
}

export async function stopAll(stops: Stops): Promise<void> {
  for (const stop of stops.splice(0).toReversed()) await stop()
}
