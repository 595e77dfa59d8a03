/** The Login controller, as its manifest starts it: how soon it delivers, and how it bears large namespaces. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import { readyCondition } from '../../src/k8s/crds/login.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { openShop, type Place, startPlace } from '../../test/support/control-plane/logins-place.ts'
import { type Anything, decode } from '../../test/support/kube.ts'
import type { Figure } from '../figures.ts'
import { type Bench, inPairs, type Row, until } from '../measure.ts'
import { startLimitedController } from './logins-controller.ts'
import { deliverLargeLogins, measureCrowd, measureNeighbour } from './logins-scale.ts'

export const logins: Row = async (bench) => {
  const place = await startPlace({ MINTONCE_LOG_LEVEL: 'info' })
  bench.atEnd(place.stop)
  const controller = await startLimitedController(bench, place.kubeconfig)
  const measureAll = async () => {
    const figures = [
      await measureDelivery(bench, place),
      ...(await measureNeighbour(bench, place)),
      ...(await measureCrowd(bench, place)),
    ]
    await deliverLargeLogins(bench, place)
    return [...figures, await controller.measureMemory()]
  }
  return Promise.race([measureAll(), controller.death])
}

/** From the engine's report to the Secret. The benchmark plays CloudNativePG. */
async function measureDelivery(bench: Bench, place: Place): Promise<Figure> {
  const { admin } = place
  const shop = await openShop(place)
  shop.controls.isRolloutOn = false

  const secrets = `/api/v1/namespaces/${shop.namespace}/secrets`
  await admin.create(secrets, { metadata: { name: 'baseline' } })
  const direct = await openKubeconfig({ path: place.plane.kubeconfig })
  const { body } = await direct.fetch(new Request(`${KUBE_ORIGIN}${secrets}?watch=1&resourceVersion=0`))
  const seenAt = new Map<string, number>()
  createInterface({ input: Readable.from(body ?? []) })
    .on('line', (line) => {
      const password = JSON.parse(line).object.data?.password
      if (!seenAt.has(password)) seenAt.set(password, performance.now())
    })
    // The watch breaks when the control plane stops.
    .on('error', () => undefined)

  /** From sending this write until the watch shows a new password. */
  async function timeWrite(path: string, fields: object): Promise<number> {
    const known = seenAt.size
    let sentAt = 0
    await admin.change(path, (object) => {
      Object.assign(object, fields)
      sentAt = performance.now()
    })
    await until('a new password in the Secret', () => seenAt.size > known)
    return Math.max(...seenAt.values()) - sentAt
  }

  const says = async (reason: string) => readyCondition(await shop.login())?.reason === reason
  const finish = () => until('a delivery', () => shop.tick().then(() => says('Delivered')))
  let request = 0
  async function ours(): Promise<number> {
    await shop.edit({ rotation: { request: ++request } })
    await until('a mint', () => says('WaitingForEngine'))
    // Vary the pause, so that the report does not always meet one of the Login controller's polls.
    await sleep(100 + request * 37)
    const versions = (await admin.get(shop.paths.accounts)).items.map(({ data, metadata }: Anything) => [
      decode(data.username),
      { resourceVersion: metadata.resourceVersion },
    ])
    const status = { managedRolesStatus: { passwordStatus: Object.fromEntries(versions) } }
    return timeWrite(shop.paths.cluster, { status }).finally(finish)
  }
  const baseline = () =>
    timeWrite(`${secrets}/baseline`, { stringData: { password: `${performance.now()}` } })
  await finish()
  const pairs = await inPairs(bench, { rounds: 15 }, { ours, baseline })
  return { what: "from the operator's report to a Login's Secret", against: 'writing a Secret', ...pairs }
}
