/** What people and other controllers do to a Login while the helpers work. */

import { readDelivery } from '../../../../../controllers/logins/secret/secret.ts'
import { encodeData } from '../../../../../src/core/text.ts'
import type { Random } from '../../../../support/fuzz/http.ts'
import type { World } from './world.ts'

export type Edit = (world: World, random: Random) => unknown

export const oneOf = <T>(random: Random, choices: readonly T[]): T =>
  choices[Math.floor(random() * choices.length)] as T

function anyAccount({ login, history }: World, random: Random) {
  const name = oneOf(random, login.spec.credentials.names)
  history.push(`(it is ${name})`)
  return { namespace: 'db', name }
}

/** The Secret, the status and all pods agree on one working password, and no earlier one is left to revoke. */
function isAtRest({ secret, login, pods, pair, delivered, database }: World): boolean {
  const isReported = readDelivery(secret)?.id === login.status?.active?.id
  const inUse = [...pods.map((pod) => pod.pair), ...delivered.filter(database.isStored)]
  return isReported && database.isStored(pair) && inUse.every(({ password }) => password === pair?.password)
}

const accident =
  (edit: Edit): Edit =>
  async (world, random) => {
    // An accident excuses a lockout only if it strikes during a rotation or another repair.
    world.mayLockOut ||= !isAtRest(world)
    await edit(world, random)
  }

export const ROUTINE = {
  'a rotation is requested': (world) => world.requestRotation(),
  'the request is removed': (world) => world.edit({ rotation: {} }),
  'the data is edited': (world) =>
    world.edit({ secret: { data: { URL: `db${world.unique()}?p={password}` } } }),
  'a bare pod starts': (world) => world.startPod(),
  'the pods are evicted': (world) => {
    world.pods = []
  },
  'the rollout sticks or goes on': (world) => {
    world.isRolloutStuck = !world.isRolloutStuck
  },
  'the engine stops or goes on': (world) => {
    world.isEngineStopped = !world.isEngineStopped
  },
  'a webhook starts or stops refusing the Secret': (world) => {
    world.isSecretRefused = !world.isSecretRefused
  },
  'a webhook starts or stops refusing restarts': (world) => {
    world.isRestartRefused = !world.isRestartRefused
  },
} satisfies Record<string, Edit>

export const SECRET_ACCIDENTS = {
  'the Secret is deleted': accident((world) => {
    world.secret = undefined
  }),
  'the Secret is restored from a backup': accident((world, random) => {
    if (world.backups.length > 0) world.putSecret(oneOf(random, world.backups))
  }),
  'the password in the Secret is edited': accident((world) => {
    const { secret } = world
    if (secret) world.putSecret({ ...secret, data: { ...secret.data, password: encodeData('by hand') } })
  }),
}

export const ACCOUNT_ACCIDENTS = {
  'somebody forces a mint': accident((world, random) =>
    world.database.asAdministrator.mint(anyAccount(world, random), { force: true }),
  ),
  'an administrator revokes an account': accident((world, random) =>
    world.database.asAdministrator.revoke(anyAccount(world, random)),
  ),
  'an account in the spec is replaced': accident((world, random) => {
    const { name: leaving } = anyAccount(world, random)
    const { names } = world.login.spec.credentials
    const spare = ['a', 'b', 'c'].find((name) => !names.includes(name)) ?? leaving
    world.edit({
      credentials: { namespace: 'db', names: names.map((name) => (name === leaving ? spare : name)) },
    })
  }),
}

export const RESTORES_AND_LEAKS = {
  'the account Secrets are backed up': (world) => world.backUpAccounts(),
  'an account Secret may be restored': async (world, random) => {
    if (world.accountBackups.length > 0) await oneOf(random, world.accountBackups)()
  },
  'a password leaks': accident(async (world) => {
    await world.revokeAccounts()
    world.requestRotation()
  }),
  'a GitOps tool sets the request from Git': (world) => world.edit({ rotation: { request: 'from Git' } }),
} satisfies Record<string, Edit>
