/** Draws the workloads of a layout: the application's containers, and bystanders that an import must leave alone. */
import { pick, type Random } from '../../../support/fuzz/http.ts'
import { deployment, toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import type { Credentials } from '../postgresql-application.ts'
import { chance } from './database.ts'
import { PLACES, type Place, type PlaceName, place } from './places.ts'
import { drawPodSpec } from './pods.ts'

export interface Holder {
  /** NAMESPACE/KIND/NAME */
  readonly title: string
  readonly container: string
  readonly place: PlaceName
}

export interface Workloads {
  /** The containers of the application. */
  readonly holders: readonly Holder[]
  readonly objects: readonly Anything[]
}

type User = Credentials & { readonly database: string }

const namesOf = (isWanted: (place: Place) => unknown) =>
  (Object.keys(PLACES) as PlaceName[]).filter((name) => isWanted(PLACES[name])) as [PlaceName, ...PlaceName[]]

const NAMES = namesOf(({ isBackup }) => !isBackup)
const BACKUPS = namesOf(({ isBackup }) => isBackup)

const URL_OPTIONS = [
  'max_conns=20',
  'keepalives=1',
  'prepareThreshold=0',
  'tcpKeepAlive=true',
  'pgbouncer=false',
]
const drawOptions = (random: Random) =>
  ['sslmode=prefer', ...URL_OPTIONS.filter(() => chance(random, 0.3))].join('&')

const INIT_CONTAINERS = ['migrate', 'seed']

/** The containers that have the credentials. */
function drawContainers(random: Random): string[] {
  const others = [...INIT_CONTAINERS, 'worker'].filter(() => chance(random, 0.3))
  return others.length > 0 && chance(random, 0.25) ? others : ['main', ...others]
}

/** A manual place stops the whole import, so those are rarer. */
function drawPlace(random: Random): PlaceName {
  const name = pick(random, NAMES)
  return (PLACES[name] as Place).isManual && chance(random, 0.75) ? drawPlace(random) : name
}

/** In free text, `import` cannot tell whose a password is, and rightly stops. */
function drawStructuredPlace(random: Random): PlaceName {
  const name = pick(random, NAMES)
  const { isManual, fixesUsername }: Place = PLACES[name]
  return isManual || fixesUsername ? drawStructuredPlace(random) : name
}

function drawWorkload(
  random: Random,
  title: string,
  user: User,
  { containers = ['main'], draw = drawPlace } = {},
): Workloads {
  const [namespace = '', kind, name] = title.split('/')
  const holders = containers.map((container) => ({ title, container, place: draw(random) }))
  const placed = holders.map((each) => ({
    name: each.container,
    ...place(each.place, {
      ...user,
      namespace,
      name: `${name}-${each.container}`,
      options: drawOptions(random),
    }),
  }))
  const { initContainers = [], others = [{ name: 'main' }] } = Object.groupBy(
    placed.map(({ name, container }) => ({ name, ...container })),
    ({ name }) => (INIT_CONTAINERS.includes(name) ? 'initContainers' : 'others'),
  )
  const volumes = placed.flatMap((each) => each.volumes)
  const template = { spec: drawPodSpec(random, { initContainers, containers: others, volumes }) }
  const podIP = `10.244.${Math.floor(random() * 250)}.${1 + Math.floor(random() * 250)}`
  const objects =
    kind === 'cronjob'
      ? [
          {
            kind: 'CronJob',
            metadata: { namespace, name },
            spec: { suspend: chance(random, 0.5), jobTemplate: { spec: { template } } },
          },
        ]
      : deployment(`${namespace}/${name}`, {}, { ...template.spec, podIP })
  return { holders, objects: [...objects, ...placed.flatMap(({ secrets }) => secrets)] }
}

const merge = (all: readonly Workloads[]): Workloads => ({
  holders: all.flatMap(({ holders }) => holders),
  objects: all.flatMap(({ objects }) => objects),
})

export const drawApplication = (random: Random, user: User): Workloads =>
  merge([
    drawWorkload(random, 'shop/deployment/web', user, { containers: drawContainers(random) }),
    ...(chance(random, 0.3)
      ? [drawWorkload(random, 'shop/cronjob/backup', user, { draw: () => pick(random, BACKUPS) })]
      : []),
    ...(chance(random, 0.35) ? [drawWorkload(random, 'shop/cronjob/nightly', user)] : []),
    ...(chance(random, 0.2) ? [drawWorkload(random, 'reports/deployment/reports', user)] : []),
  ])

/** One workload, in which a patch can change every username and password. */
export const drawPatchable = (random: Random, user: User): Workloads =>
  drawWorkload(random, pick(random, ['shop/deployment/web', 'shop/cronjob/web']), user, {
    containers: drawContainers(random),
    draw: drawStructuredPlace,
  })

/** Somebody deploys it with the old password after the plan. */
export const drawLatecomer = (random: Random, user: User): Workloads =>
  drawWorkload(random, pick(random, ['shop/cronjob/late', 'other/deployment/late']), user)

/** `neighbor` is another user of the server, with its own database and the same password. */
export function drawBystanders(random: Random, user: User, neighbor: User): readonly Anything[] {
  const wrong = { ...user, password: 'Wrong-password-0123456789' }
  const draw = (name: string, as: User) =>
    drawWorkload(random, `other/deployment/${name}`, as, { draw: drawStructuredPlace }).objects
  const cache = { env: toEnv({ REDIS_HOST: 'cache', REDIS_PASSWORD: user.password }) }
  return [
    ...(chance(random, 0.25) ? draw('impostor', wrong) : []),
    ...(chance(random, 0.2) ? draw('neighbor', neighbor) : []),
    ...(chance(random, 0.2) ? deployment('shop/cache-client', cache, { podIP: '10.245.0.1' }) : []),
  ]
}

export function drawPassword(random: Random): string {
  const digits = () => Math.floor(random() * 2 ** 48).toString(36)
  return pick(random, [`${digits()}X${digits()}`, `p@ss:/${digits()}#%41&?+=é`, `Z${digits().slice(0, 5)}9`])
}
