/** Draws the workloads of a layout: the application's containers, and bystanders that an import must leave alone. */
import { pick, type Random } from '../../../support/fuzz/http.ts'
import { deployment, toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import type { Credentials } from '../postgresql-application.ts'
import { chance } from './database.ts'
import { PLACES, type Place, type PlaceName, place } from './places.ts'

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

const NAMES = Object.keys(PLACES) as [PlaceName, ...PlaceName[]]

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

/** The first container is the main one, and a second is an init container. */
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
    ...place(each.place, { ...user, namespace, name: `${name}-${each.container}` }),
  }))
  const [main, ...initContainers] = placed.map(({ name, container }) => ({ name, ...container }))
  const more = { initContainers, volumes: placed.flatMap(({ volumes }) => volumes) }
  const template = { spec: { containers: [main], ...more } }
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
      : deployment(`${namespace}/${name}`, main, { ...more, podIP })
  return { holders, objects: [...objects, ...placed.flatMap(({ secrets }) => secrets)] }
}

const merge = (all: readonly Workloads[]): Workloads => ({
  holders: all.flatMap(({ holders }) => holders),
  objects: all.flatMap(({ objects }) => objects),
})

export const drawApplication = (random: Random, user: User): Workloads =>
  merge([
    drawWorkload(random, 'shop/deployment/web', user, {
      containers: chance(random, 0.3) ? ['main', 'migrate'] : ['main'],
    }),
    ...(chance(random, 0.35) ? [drawWorkload(random, 'shop/cronjob/nightly', user)] : []),
    ...(chance(random, 0.2) ? [drawWorkload(random, 'reports/deployment/reports', user)] : []),
  ])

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
