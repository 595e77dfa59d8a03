/** The signature of the checks that run for each consumer, and the facts that they share. */
import { findTemplatesToUpdate, rolloutsOf } from '../consumers/argo-rollouts.ts'
import { type Consumer, isReadyPod } from '../consumers/consumers.ts'
import type { Obstacle } from './obstacle.ts'
import { findKeysWith, type RotationSetup } from './setup.ts'

/** Checks one consumer for one kind of obstacle. Returns undefined if the consumer does not have it. */
export type Rule = (consumer: Consumer, context: Context) => Omit<Obstacle, 'object'> | undefined

export interface Context extends RotationSetup {
  /** The keys whose values contain the password, and those that contain the username. */
  readonly passwordKeys: ReadonlySet<string>
  readonly usernameKeys: ReadonlySet<string>
  /** Whether the accounts have different usernames, so that a rotation changes the username along with the password. */
  readonly changesUsername: boolean
  /** The workloads that have pods. */
  readonly controllers: ReadonlySet<string | undefined>
  /** The workloads that have a ready pod. */
  readonly readyWorkloads: ReadonlySet<string | undefined>
  /** The Argo Rollouts for which a rotation starts an update. */
  readonly updatedRollouts: ReadonlySet<string>
}

export const toContext = (setup: RotationSetup): Context => ({
  ...setup,
  passwordKeys: findKeysWith('password', setup),
  usernameKeys: findKeysWith('username', setup),
  changesUsername: new Set(setup.accounts.map(({ username }) => username)).size > 1,
  controllers: new Set(setup.consumers.map(({ controller }) => controller)),
  readyWorkloads: new Set(setup.consumers.filter(isReadyPod).map(({ controller }) => controller)),
  updatedRollouts: rolloutsOf(findTemplatesToUpdate(setup.consumers, setup.accounts.length)),
})
