/** What a Login promises at every moment, and what it promises once it is ready. */

import { LOGIN_LABEL, readDelivery } from '../../../../../controllers/logins/secret/secret.ts'
import { decodeData } from '../../../../../src/core/text.ts'
import { readyCondition, rotationRequest } from '../../../../../src/k8s/crds/login.ts'
import type { World } from './world.ts'

export function promise(name: string, isKept: boolean): void {
  if (!isKept) throw new Error(`broken promise: ${name}`)
}

/** Call this before a helper's write, and call the result after it. */
export function watchWrite(world: World): () => void {
  const { database, secret, login } = world
  const inUse = [world.pair, ...world.pods.map(({ pair }) => pair)].filter(database.isStored)
  const deliveries = world.delivered.length
  return () => {
    if (login.spec.credentials.names.length > 1 && !world.mayLockOut)
      promise(
        'with two accounts, the helper never ends a password that is in use',
        inUse.every(database.isStored),
      )
    // An administrator may replace a password just before its delivery, so only a stored one must work.
    if (world.delivered.length > deliveries && database.isStored(world.pair))
      promise('the Secret gets a password only after the engine has applied it', database.works(world.pair))
    if (secret && !secret.metadata?.labels?.[LOGIN_LABEL])
      promise("the helper never writes somebody else's Secret", world.secret === secret)
  }
}

export function checkReady(world: World): void {
  const { database, login, secret, pair, pods } = world
  promise('the Login becomes ready', readyCondition(login)?.status === 'True')
  promise('the Secret ends with a working password', database.works(pair) && database.isStored(pair))
  promise(
    'every pod ends with a working password',
    pods.length > 0 && pods.every((pod) => database.works(pod.pair)),
  )
  promise(
    'the password belongs to an account in the spec',
    login.spec.credentials.names.includes(pair?.username ?? ''),
  )
  promise(
    'every earlier password is revoked',
    world.delivered.every((old) => old.password === pair?.password || !database.works(old)),
  )
  promise('every request is served', readDelivery(secret)?.request === rotationRequest(login))
  for (const [key, template] of Object.entries(login.spec.secret?.data ?? {})) {
    const expected = template.replace('{password}', pair?.password ?? '')
    promise('the Secret has the data of the spec', decodeData(secret?.data?.[key]) === expected)
  }
}

export function checkSecrecy({ published, minted }: World): void {
  const text = published.join('\n')
  promise(
    'no password shows in a status, an Event, a log or an annotation',
    minted.every(({ password }) => !text.includes(password) && !text.includes(btoa(password))),
  )
}
