/** A running application of some shape, with its own namespace and database. */
import { expect, vi } from 'vitest'
import { KUBE_ORIGIN } from '../../../../src/k8s/send.ts'
import type { Anything } from '../../../support/kube.ts'
import { startWire } from '../../../support/network/wire.ts'
import { pathOf } from '../manifests.ts'
import type { Cluster, Stops } from './cluster.ts'
import { COPY, createResources, createSecret, createWorkload, LOGIN, type Shape, WORKLOAD } from './shape.ts'
import { startKubelet } from './simulation/kubelet.ts'

export type Application = Awaited<ReturnType<typeof deployApplication>>

export const until = <T>(check: () => T | Promise<T>) =>
  vi.waitFor(check, { timeout: 240_000, interval: 500 })

let count = 0

export async function deployApplication(cluster: Cluster, shape: Shape, stops: Stops) {
  const { admin, cache, plane } = cluster
  const server = cluster[shape.engine]
  const id = `shop${++count}`
  const workload = createWorkload(id, WORKLOAD, shape)

  async function request(
    method: string,
    path: string,
    contentType: string,
    body?: object,
  ): Promise<Response> {
    const init = { method, headers: { 'Content-Type': contentType }, body: JSON.stringify(body ?? {}) }
    return plane.adminFetch(new Request(`${KUBE_ORIGIN}${path}`, init))
  }
  async function expectOk(sent: Promise<Response>): Promise<void> {
    const response = await sent
    if (!response.ok) throw new Error(await response.text())
  }
  function apply(object: Anything, manager = 'git'): Promise<void> {
    const path = `${pathOf(object)}?fieldManager=${manager}&force=true`
    return expectOk(request('PATCH', path, 'application/apply-patch+yaml', object))
  }
  /** Deletes an object or a collection, if it exists. */
  async function remove(path: string): Promise<void> {
    const response = await request('DELETE', path, 'application/json', { propagationPolicy: 'Background' })
    if (!response.ok && response.status !== 404) throw new Error(await response.text())
  }
  const findLogin = (): Anything => cache.find('Login', id, LOGIN)
  const findCondition = (type: string): Anything =>
    findLogin()?.status?.conditions?.find((condition: Anything) => condition.type === type)
  const isDelivered = (): boolean =>
    findCondition('Ready')?.reason === 'Delivered' &&
    findCondition('Ready').observedGeneration === findLogin().metadata.generation

  await server.createDatabase(id)
  await admin.create('/api/v1/namespaces', { metadata: { name: id } })
  // Only the operator connects through it.
  const operatorNetwork = await startWire(server.endpoint.port)
  let isOperatorCutOff = false
  const kubelet = startKubelet(cluster, server, id, shape)
  const resources = createResources(id, shape, server, operatorNetwork.port)
  stops.push(async () => {
    // Deleting the namespace would cost more CPU time than the scenario.
    for (const object of resources.toReversed()) if (object.kind !== 'Secret') await remove(pathOf(object))
    operatorNetwork.stop()
    await kubelet.stop()
  })

  const readUri = () => kubelet.readSecret(LOGIN, 'uri')
  const awaitReadyPods = (name: string, replicas: number) =>
    until(() => {
      const pods = kubelet.describePods().filter((pod) => pod.workload === name)
      expect(pods.filter(({ isReady, failure }) => isReady && !failure)).toHaveLength(replicas)
    })

  for (const object of resources) await apply(object)
  await until(() => expect(isDelivered() && readUri(), findCondition('Ready')?.message).toBeTruthy())
  if (shape.reads === 'copy') {
    await apply(createSecret(id, COPY, { uri: readUri() }))
    await apply(createWorkload(id, `${WORKLOAD}-canary`, { ...shape, reads: 'variable', replicas: 0 }))
  }
  if (shape.kind !== 'none') {
    await apply(workload)
    await awaitReadyPods(WORKLOAD, shape.replicas)
  }
  // The workloads are newer than the Login. Any change to its spec makes the controller review them.
  const { metadata } = await admin.change(pathOf(findLogin()), ({ spec }) =>
    Object.assign(spec, { rotation: { suspend: false } }),
  )
  await until(() => expect(findCondition('Ready').observedGeneration).toBe(metadata.generation))

  return {
    id,
    shape,
    cluster,
    server,
    kubelet,
    isOperatorCutOff: () => isOperatorCutOff,
    cutOffOperator(isCutOff: boolean): void {
      isOperatorCutOff = isCutOff
      operatorNetwork[isCutOff ? 'cut' : 'reconnect']()
    },
    /** The manifest in Git. */
    manifestOf: (kind: 'AccountSet' | 'Login'): Anything => resources.find((each) => each.kind === kind),
    workloadPath: pathOf(workload),
    apply,
    remove,
    patch: (path: string, patch: object, type = 'strategic-merge') =>
      expectOk(request('PATCH', path, `application/${type}-patch+json`, patch)),
    findLogin,
    findCondition,
    isDelivered,
    readUri,
    awaitReadyPods,
    /** Runs `mintonce` for this namespace. */
    mintonce: (args: string) => cluster.shell(`mintonce ${args} -n ${id} --kubeconfig=${plane.kubeconfig}`),
  }
}
