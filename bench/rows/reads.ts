/** Lists, gets and mints, beside the last release and beside the Kubernetes calls alone. Needs Linux. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ACCOUNT_SELECTOR } from '../../src/credentials/view/view.ts'
import { GROUP as DIRECT_GROUP } from '../../test/contract/backend.ts'
import { workerd } from '../../test/support/backends/workerd.ts'
import {
  type AccountSetPlace,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { type BareSend, countItems, createBareClient } from '../bare-client.ts'
import { createBareEvent, mintBare } from '../bare-mint.ts'
import type { Figure } from '../figures.ts'
import { type Bench, field, inPairs, inRounds, type Row, readCpuMs, timed } from '../measure.ts'
import { type Accounts, KINDS } from '../reads/accounts.ts'
import { workFolder } from '../servers.ts'
import { startMintService } from './release.ts'

const RELEASE = `release ${LAST_RELEASE}`
const CALLER = 'system:serviceaccount:default:reader'
const LIST_PLAN = { rounds: 12, warmUp: 3, pauseMs: 50 }
const REQUEST_PLAN = { rounds: 90, warmUp: 90, pauseMs: 10 }

/** A mint service, as its caller reaches it. */
interface Service {
  readonly send: BareSend
  readonly group: string
}

const pathOf = ({ group }: Service, namespace: string) =>
  `/apis/${group}/v1alpha1/namespaces/${namespace}/credentials`

export const reads: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const { plane } = place
  await plane.kubectl(['create', 'serviceaccount', 'reader'])
  await plane.kubectl([
    'create',
    'clusterrolebinding',
    'reader',
    '--clusterrole=cluster-admin',
    `--user=${CALLER}`,
  ])
  const kube = createBareClient({
    url: plane.url,
    ca: plane.ca,
    token: await plane.tokenOf('default', 'reader'),
  })
  const ours = await startBuild(bench, place, kube, 'ours', await workFolder(bench))
  const released = await startBuild(bench, place, kube, 'last', await buildRelease(LAST_RELEASE))

  const figures: Figure[] = []
  for (const [kind, fill] of Object.entries(KINDS)) {
    bench.doing(`creating ${kind}`)
    const accounts = await fill(bench, place, bench.isQuick ? 10 : 1000)
    for (const runtime of ['Node.js', 'workerd'] as const) {
      const sides = { ours: ours[runtime], released: released[runtime], kube }
      figures.push(...(await compareReads(bench, sides, accounts, `${kind}, on ${runtime}`)))
    }
    if (kind === 'templates')
      figures.push(...(await compareMints(bench, ours['Node.js'], released['Node.js'], kube, accounts)))
  }
  return figures
}

/** Starts a build behind an APIService, and as a worker that is called directly. */
async function startBuild(
  bench: Bench,
  place: AccountSetPlace,
  kube: BareSend,
  namespace: string,
  folder: string,
) {
  const { api } = place
  const script = await readFile(join(folder, 'dist/worker.js'), 'utf8')
  const worker = await workerd(
    { ...api, stop: async () => {} },
    { MINTONCE_LOG_LEVEL: 'info' },
    undefined,
    script,
  )
  bench.atEnd(worker.stop)
  const send = createBareClient({ url: worker.origin, token: await api.tokenOf('default', 'reader') })
  return {
    'Node.js': { send: kube, ...(await startMintService(bench, place, { namespace, folder })) },
    workerd: { send, group: DIRECT_GROUP },
  }
}

interface Sides {
  readonly ours: Service
  readonly released: Service
  readonly kube: BareSend
}

async function compareReads(
  bench: Bench,
  sides: Sides,
  accounts: Accounts,
  label: string,
): Promise<Figure[]> {
  const { namespace, names, related } = accounts
  const { kube } = sides
  const [name = ''] = names
  const secrets = `/api/v1/namespaces/${namespace}/secrets`
  const review = () =>
    kube('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', {
      spec: { user: CALLER, resourceAttributes: { namespace, verb: 'get', resource: 'credentials' } },
    })

  async function compare(
    what: string,
    plan: typeof LIST_PLAN,
    goal: number,
    read: (service: Service) => Promise<unknown>,
    readBare: () => readonly unknown[],
  ): Promise<Figure[]> {
    const { ours, released, floor } = await inRounds(bench, plan, {
      ours: () => timed(() => read(sides.ours)),
      released: () => timed(() => read(sides.released)),
      floor: () => timed(() => Promise.all([review(), ...readBare()])),
    })
    return [
      { what, against: RELEASE, ours, baseline: released, goal },
      { what: 'the same', against: 'its Kubernetes calls', ours, baseline: floor },
    ]
  }

  async function list(service: Service): Promise<void> {
    const { items } = await service.send('GET', pathOf(service, namespace))
    if (items.length < names.length) throw new Error(`${namespace} lists only ${items.length} Credentials`)
  }
  const get = (service: Service) => service.send('GET', `${pathOf(service, namespace)}/${name}`)
  const relatedOne = related && `${related}/${related.endsWith('/accountsets') ? name.split('.')[0] : name}`
  return [
    ...(await compare(`a list of ${names.length} ${label}`, LIST_PLAN, 0.35, list, () => [
      countItems(kube, `${secrets}?labelSelector=${encodeURIComponent(ACCOUNT_SELECTOR)}&`),
      related && countItems(kube, `${related}?`),
    ])),
    ...(await compare(`one get among ${label}`, REQUEST_PLAN, 0.6, get, () => [
      kube('GET', `${secrets}/${name}.account`),
      relatedOne && kube('GET', relatedOne),
    ])),
  ]
}

type Process = Service & { readonly pid: number }

async function compareMints(
  bench: Bench,
  ours: Process,
  released: Process,
  kube: BareSend,
  accounts: Accounts,
): Promise<Figure[]> {
  const [clients, each] = bench.isQuick ? [4, 2] : [32, 10]
  // The reads use the first accounts, whose history must stay short.
  const names = accounts.names.slice(-clients)
  const mint = (service: Service, name = names[0]) =>
    service.send('POST', `${pathOf(service, accounts.namespace)}/${name}/mint`)

  async function burst(service: Process) {
    const client = async (name: string) => {
      for (let done = 0; done < each; done += 1) await mint(service, name)
    }
    const cpuBefore = await readCpuMs([service.pid])
    const ms = await timed(() => Promise.all(names.map(client)))
    const cpu = (await readCpuMs([service.pid])) - cpuBefore
    return { ms: ms / (clients * each), cpu: cpu / (clients * each) }
  }
  const bursts = await inPairs(
    bench,
    { rounds: 6, pauseMs: 300 },
    { ours: () => burst(ours), baseline: () => burst(released) },
  )
  // The bare client writes no record, so it has an account of its own.
  const order = { namespace: accounts.namespace, credential: accounts.names.at(-clients - 1) ?? '' }
  const template = `${accounts.related}/${order.credential}`
  const { floor, ...single } = await inRounds(
    bench,
    { ...REQUEST_PLAN, warmUp: 0 },
    {
      ours: () => timed(() => mint(ours)),
      baseline: () => timed(() => mint(released)),
      async floor() {
        const ms = await timed(() => Promise.all([mintBare(kube, order), kube('GET', template)]))
        await createBareEvent(kube, order)
        return ms
      },
    },
  )
  const against = RELEASE
  return [
    { what: "the server's CPU time for a mint", against, ...field(bursts, 'cpu'), goal: 0.7 },
    { what: `the time per mint with ${clients} clients`, against, ...field(bursts, 'ms'), goal: 0.85 },
    { what: 'one mint', against, ...single, goal: 1 },
    { what: 'the same', against: 'its Kubernetes calls and hash', ours: single.ours, baseline: floor },
  ]
}
