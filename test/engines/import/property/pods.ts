/** Draws pod specs in which the order of the lists matters, and with values that YAML tools are known to damage. */
import { pick, type Random } from '../../../support/fuzz/http.ts'
import { toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { chance } from './database.ts'

export const insertAnywhere = <T>(random: Random, list: readonly T[], added: T): T[] =>
  list.toSpliced(Math.floor(random() * (list.length + 1)), 0, added)

const shuffle = <T>(random: Random, list: readonly T[]): T[] =>
  list.reduce<T[]>((shuffled, each) => insertAnywhere(random, shuffled, each), [])

const FRAGILE_VALUES = [
  'yes',
  '0755',
  '1e3',
  '2024-01-01',
  '',
  'null',
  'a: <b> & c\n\td\n',
  '\n  indented\n',
] as const

function addUnrelatedFields(random: Random, container: Anything): Anything {
  const env = [
    ...toEnv({ LEVEL: 'info', REGION: pick(random, FRAGILE_VALUES) }),
    ...(container.env ?? []),
    ...toEnv({ BUCKET: 'files-$(REGION)', ...(chance(random, 0.3) && { LEVEL: 'debug' }) }),
  ]
  return {
    ...container,
    image: 'shop',
    ...(chance(random, 0.7) && { env }),
    ...(chance(random, 0.3) && {
      ports: [{ containerPort: 7946, protocol: 'UDP' }, { containerPort: 7946 }],
    }),
    ...(chance(random, 0.3) && { securityContext: { runAsUser: 1_000_680_000 } }),
  }
}

/** Adds containers and volumes that have no credentials, and shuffles each list. */
export function drawPodSpec(random: Random, { initContainers, containers, volumes }: Anything): Anything {
  const some = (...names: readonly string[]) =>
    names.filter(() => chance(random, 0.5)).map((name) => ({ name }))
  const mix = (list: readonly object[]) =>
    shuffle(random, list).map((each) => addUnrelatedFields(random, each))
  return {
    initContainers: mix([...initContainers, ...some('proxy', 'config')]),
    containers: mix([...containers, ...some('mesh', 'logs')]),
    volumes: shuffle(random, [
      ...volumes,
      ...some('cache', 'tmp').map((each) => ({ ...each, emptyDir: {} })),
    ]),
  }
}

/** What a change of the credentials must leave as it is. The order of volumes has no effect. */
export function withoutInputs({ initContainers = [], containers, volumes = [], ...rest }: Anything): object {
  const withoutEnv = ({ env: _, ...container }: Anything) => container
  return {
    ...rest,
    initContainers: initContainers.map(withoutEnv),
    containers: containers.map(withoutEnv),
    volumes: volumes.map(({ name }: Anything) => name).toSorted(),
  }
}
