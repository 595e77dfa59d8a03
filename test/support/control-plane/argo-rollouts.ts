/** The real Argo Rollouts controller, with what it needs from a cluster: ReplicaSets, disruption budgets and a kubelet. */
import { join } from 'node:path'
import { type Anything, adminOf } from '../kube.ts'
import { startDaemon } from '../processes/daemon.ts'
import { goSource, goTools } from '../tools/go.ts'
import type { ControlPlane } from './control-plane.ts'
import { readManifests } from './crds.ts'
import { definitionsAreServed } from './established.ts'
import type { Shop } from './logins-place.ts'

const CRDS = ['rollout', 'experiment', 'analysis-run', 'analysis-template', 'cluster-analysis-template']

async function applyArgoRolloutsCrds(plane: ControlPlane): Promise<void> {
  const folder = await goSource('argo-rollouts', 'github.com/argoproj/argo-rollouts', 'manifests/crds')
  await plane.apply(await readManifests(...CRDS.map((name) => join(folder, `${name}-crd.yaml`))))
  await definitionsAreServed(plane)
}

/** Installs the CRDs and runs the controllers as the cluster administrator. */
export async function startArgoRollouts(plane: ControlPlane) {
  const controller = join(await goTools('argo-rollouts'), 'rollouts-controller')
  await applyArgoRolloutsCrds(plane)
  const start = (name: string, program: string, flags: readonly string[]) => {
    const common = [`--kubeconfig=${plane.kubeconfig}`, '--leader-elect=false']
    return startDaemon(name, program, [...common, ...flags], join(plane.folder, `${name}.log`))
  }
  return Promise.all([
    // It can listen only on all interfaces. With an invalid port, it logs an error and runs without that server.
    start('argo-rollouts', controller, ['--metricsPort=-1', '--healthzPort=-1']),
    start('pod-controllers', plane.binaries.kubeControllerManager, [
      '--controllers=replicaset-controller,disruption-controller',
      '--secure-port=0',
    ]),
  ])
}

const RUNNING = {
  phase: 'Running',
  conditions: [{ type: 'Ready', status: 'True' }],
  containerStatuses: [
    { name: 'app', image: 'app', imageID: '', ready: true, restartCount: 0, state: { running: {} } },
  ],
}

/** Imitates the kubelet in the shop's namespace. Each pod keeps the credentials that the Secret had when it started. */
export function createKubelet(plane: ControlPlane, shop: Shop) {
  const admin = adminOf(plane.adminFetch)
  const credentialsByPod = new Map<string, Awaited<ReturnType<Shop['delivered']>>>()

  /** Starts the pending pods. Returns the pods that were already running. */
  async function sync(): Promise<readonly { name: string; username: string; canLogIn: boolean }[]> {
    const pods: readonly Anything[] = (await admin.get(shop.paths.pods)).items
    for (const { metadata } of pods.filter(({ status }) => status.phase === 'Pending')) {
      credentialsByPod.set(metadata.name, await shop.delivered())
      const path = `${shop.paths.pods}/${metadata.name}/status`
      await admin
        .change(path, (pod) => Object.assign(pod, { status: RUNNING }))
        .catch(async (error) => {
          const wasEvicted = !(await admin.find(path))
          if (!wasEvicted) throw error
        })
    }
    return pods
      .filter(({ status }) => status.phase === 'Running')
      .map(({ metadata: { name } }) => {
        const credentials = credentialsByPod.get(name)
        return { name, username: credentials?.username ?? '', canLogIn: shop.works(credentials) }
      })
  }
  return { sync }
}
