/**
 * Can a rotation of this Login finish, without locking the application out? The helper asks this before it mints, and
 * `check` and `doctor` ask it too. It is pure, and knows only what the manifests show.
 */

import { addressTemplates } from '../../core/server-address.ts'
import {
  isBatch,
  isListedController,
  isPod,
  isReadyPod,
  kubectlName,
  type Reader,
} from '../consumers/consumers.ts'
import { describeHindrance, findRestartCommand } from '../consumers/remedies.ts'
import { ALL_KEYS, allKeys, keysAtStart } from '../consumers/uses.ts'
import { adviseOnUsername, findUsernameVariable } from './fixed-username.ts'
import type { Situation } from './setup.ts'

export const OBSTACLE_REASONS = [
  'FixedUsername',
  'StaleKey',
  'RestartRefused',
  'ManualRestart',
  'FailedRollout',
  'OrderedRollout',
  'NoRestart',
  'NoReaders',
] as const

export interface Obstacle {
  readonly reason: (typeof OBSTACLE_REASONS)[number]
  /** True if a rotation would certainly lock the application out. Otherwise this is a warning. */
  readonly blocks: boolean
  /** The cause, a colon, and the remedy. */
  readonly message: string
  /** The reader that it is about, as kubectl names it. */
  readonly object?: string
}

type Rule = (reader: Reader, context: Context) => Omit<Obstacle, 'object'> | undefined

interface Context extends Situation {
  /** The keys whose values contain the password, and those that contain the user name. */
  readonly passwordKeys: ReadonlySet<string>
  readonly usernameKeys: ReadonlySet<string>
  /** A rotation changes the user name. Otherwise it replaces the password that the pods are using. */
  readonly changesUsername: boolean
  /** The workloads that have pods. */
  readonly controllers: ReadonlySet<string | undefined>
  /** Those that have a ready pod. */
  readonly readyWorkloads: ReadonlySet<string | undefined>
}

/** Those that block come first. Empty with `spec.rotation.skipChecks`. */
export function findObstacles(situation: Situation): readonly Obstacle[] {
  if (situation.spec.rotation?.skipChecks) return []
  if (situation.readers.length === 0) return [describeNoReaders(situation)]

  const context: Context = {
    ...situation,
    passwordKeys: findKeysWith('password', situation),
    usernameKeys: findKeysWith('username', situation),
    changesUsername: new Set(situation.accounts.map(({ username }) => username)).size > 1,
    controllers: new Set(situation.readers.map(({ controller }) => controller)),
    readyWorkloads: new Set(situation.readers.filter(isReadyPod).map(({ controller }) => controller)),
  }
  const ofReaders = withoutControlledPods(situation.readers).flatMap((reader) =>
    RULES.flatMap((rule) => {
      const found = rule(reader, context)
      if (!found) return []
      const blocks = found.blocks && willStartAgain(reader) && !hasOvercome(reader, found.reason, situation)
      return { ...found, blocks, object: kubectlName(reader) }
    }),
  )
  const all = [...ofReaders, ...findFixedTemplates(context)]
  return [...all.filter(({ blocks }) => blocks), ...all.filter(({ blocks }) => !blocks)]
}

/** A workload that is scaled to zero at night starts again. A bare pod does not, and Knative keeps old revisions. */
const willStartAgain = (reader: Reader): boolean =>
  !isPod(reader) && !(reader.hindrance === 'Knative' && reader.isScaledToZero)

/** A pause, a refusal and a failed rollout can begin at any time, so the last rotation says nothing about them. */
function hasOvercome(reader: Reader, reason: Obstacle['reason'], { trackRecord }: Situation): boolean {
  if (!trackRecord?.workloads.has(kubectlName(reader))) return false
  if (reason === 'FixedUsername') return trackRecord.hasChangedUsername
  if (reason === 'ManualRestart') return reader.hindrance !== 'paused'
  return reason === 'StaleKey'
}

function findKeysWith(field: 'username' | 'password', { spec, accounts }: Situation): ReadonlySet<string> {
  const templates = Object.entries({ ...addressTemplates(accounts[0]?.address), ...spec.secret?.data })
  const rendered = templates.filter(([, text]) => text.includes(`{${field}}`)).map(([key]) => key)
  return new Set([ALL_KEYS, field, ...rendered])
}

/** A workload speaks for its pods. One pod stands in for a controller of a kind that the helper does not list. */
function withoutControlledPods(readers: readonly Reader[]): readonly Reader[] {
  const byName = new Map(readers.filter((reader) => !isPod(reader)).map((each) => [kubectlName(each), each]))
  for (const pod of readers) {
    if (!isPod(pod) || isBatch(pod) || pod.isTerminating) continue
    const name = pod.controller ?? kubectlName(pod)
    // A listed workload that is missing here no longer reads the Secret, so its pods are on their way out.
    const isLeaving = isListedController(name)
    if (byName.has(name) || isLeaving) continue
    const [kind = '', controller = ''] = name.split('/')
    byName.set(name, pod.controller ? { ...pod, kind, name: controller, hindrance: 'foreign' } : pod)
  }
  return [...byName.values()]
}

const takesAny = (keys: readonly string[], wanted: ReadonlySet<string>): boolean =>
  keys.some((key) => wanted.has(key))

const describeNoReaders = ({ secretName }: Situation): Obstacle => ({
  reason: 'NoReaders',
  blocks: false,
  message: `no pod, workload or CronJob reads Secret ${secretName}, so a rotation restarts nothing, and a copy of the password stops working: make the application read this Secret. If it uses the API or a copy that is kept up to date, set spec.restart: false, a long spec.overlapSeconds and spec.rotation.skipChecks: true`,
})

/** As in the charts of Harbor, Authelia and Temporal. */
const findFixedUsername: Rule = (reader, context) => {
  const { changesUsername, passwordKeys, usernameKeys, accounts } = context
  if (!changesUsername) return undefined
  const { variables, files, fixedFiles } = reader.uses
  const lacksUsername = (keys: readonly string[]) =>
    takesAny(keys, passwordKeys) && !takesAny(keys, usernameKeys)
  const isWholePod = lacksUsername(allKeys(reader.uses))
  const hasUsernameFile = takesAny([...files, ...fixedFiles], usernameKeys)
  const isOneContainer = !hasUsernameFile && variables.some(lacksUsername)
  if (!isWholePod && !isOneContainer) return findLiteralUsername(reader, context)

  // A plaintext value may be an API key, which needs no user name.
  const needsUsername = accounts.every(({ format, isUnknown }) => !isUnknown && format !== 'plaintext')
  const who = isWholePod ? kubectlName(reader) : `a container of ${kubectlName(reader)}`
  return {
    reason: 'FixedUsername',
    blocks: isWholePod && needsUsername,
    message: `${who} takes the password from the Secret but not the user name, so after a rotation it tries one account with the other's password: ${adviseOnUsername(reader, context)}`,
  }
}

/** As in Bitnami's charts, which mount the whole Secret. The value may also match by chance, so this only warns. */
const findLiteralUsername: Rule = (reader, context) => {
  const variable = findUsernameVariable(reader, context)
  if (!variable || !takesAny(allKeys(reader.uses), context.passwordKeys)) return undefined
  return {
    reason: 'FixedUsername',
    blocks: false,
    message: `${kubectlName(reader)} has the fixed user name ${variable.username} in the variable ${variable.name}, so after a rotation it may try one account with the other's password: ${adviseOnUsername(reader, context)}`,
  }
}

/** With `envFrom` or a whole volume, the template can show a fixed user name too. */
function findFixedTemplates({ changesUsername, spec, accounts, usernameKeys }: Context): readonly Obstacle[] {
  if (!changesUsername) return []
  return Object.entries(spec.secret?.data ?? {}).flatMap(([key, text]) => {
    const words = text.split(/[^-.\w]/)
    const named = accounts.find(({ username }) => username !== '' && words.includes(username))
    if (!named || !text.includes('{password}') || usernameKeys.has(key)) return []
    const message = `spec.secret.data[${JSON.stringify(key)}] has the fixed user name ${named.username}, but the accounts take turns: use {username} in its place`
    return { reason: 'FixedUsername', blocks: false, message } as const
  })
}

const findStaleKey: Rule = (reader, { staleKeys = [] }) => {
  const keys = allKeys(reader.uses)
  const named = staleKeys.find((key) => keys.includes(key))
  const key = named ?? (keys.includes(ALL_KEYS) ? staleKeys[0] : undefined)
  if (key === undefined) return undefined
  return {
    reason: 'StaleKey',
    blocks: named !== undefined,
    message: `${kubectlName(reader)} reads the key ${key}, which holds a copy of the password that a rotation does not change: add that key to spec.secret.data`,
  }
}

const ADD_ACCOUNT = 'add a second account to spec.credentials.names'

/** With one account, the old pods lose their login at the mint. With two, the rotation only waits for them. */
const findHinderedRestart: Rule = (reader, { spec, accounts, passwordKeys, namespace, controllers }) => {
  const cause = describeHindrance(reader)
  if (spec.restart === false || !cause) return undefined
  const { hindrance } = reader
  const reason = hindrance ? 'ManualRestart' : 'RestartRefused'
  const command = findRestartCommand(namespace, reader)
  const replace = command ? `run "${command}"` : 'delete its pods'
  if (accounts.length > 1)
    return {
      reason,
      blocks: false,
      message: `${cause}, so a rotation waits, and the old password keeps working: ${replace} when it does`,
    }

  const hasPods = !reader.isScaledToZero || controllers.has(kubectlName(reader))
  const keepsOldPassword = hasPods && takesAny(keysAtStart(reader.uses), passwordKeys) && !reader.hasReloader
  // Knative ends idle pods, and another controller may watch the Secret.
  const mayEndByItself = hindrance === 'Knative' || hindrance === 'foreign'
  return {
    reason,
    blocks: keepsOldPassword && !mayEndByItself,
    message: `${cause}, so after a rotation of the only account its pods keep a password that no longer works: ${ADD_ACCOUNT}, or ${adviseOnHindrance(reader, replace)}`,
  }
}

/** What a person can do before the rotation, so that it is not blocked. */
function adviseOnHindrance({ hindrance }: Reader, replace: string): string {
  if (hindrance === undefined) return 'let the helper restart it'
  if (hindrance === 'paused') return `${replace} now`
  const isStrategy = hindrance === 'OnDelete' || hindrance === 'partition'
  return isStrategy ? 'let a rolling update replace all its pods' : `${replace} after each rotation`
}

/** Its old pods are the only ones that run, and no restart can replace them. */
const findFailedRollout: Rule = (reader, { spec, accounts, passwordKeys, readyWorkloads }) => {
  if (spec.restart === false || !reader.hasFailedRollout) return undefined
  const name = kubectlName(reader)
  const hasOneAccount = accounts.length === 1
  const effect = hasOneAccount ? 'of the only account ends the password of its working pods' : 'cannot finish'
  return {
    reason: 'FailedRollout',
    blocks: hasOneAccount && readyWorkloads.has(name) && takesAny(keysAtStart(reader.uses), passwordKeys),
    message: `the rollout of ${name} has passed its deadline, so a rotation ${effect}: make its new pods start, or roll it back`,
  }
}

const findOrderedRollout: Rule = (reader, { spec, accounts }) => {
  if (spec.restart === false || accounts.length > 1 || !reader.waitsForReadyPods) return undefined
  return {
    reason: 'OrderedRollout',
    blocks: false,
    message: `${kubectlName(reader)} replaces no pod while one is unready, so if its readiness probe needs the database, a rotation of the only account stops it until you delete its pods: ${ADD_ACCOUNT}, or use podManagementPolicy: Parallel`,
  }
}

const findMissingRestart: Rule = (reader, { spec, passwordKeys }) => {
  if (spec.restart !== false || isBatch(reader) || reader.hasReloader) return undefined
  if (!takesAny(keysAtStart(reader.uses), passwordKeys)) return undefined
  return {
    reason: 'NoRestart',
    blocks: false,
    message: `${kubectlName(reader)} keeps the old password after a rotation, because restart is false, and cannot log in unless something else restarts it: remove spec.restart and spec.overlapSeconds, mount the Secret without subPath, or add a Reloader annotation`,
  }
}

const RULES: readonly Rule[] = [
  findFixedUsername,
  findStaleKey,
  findHinderedRestart,
  findFailedRollout,
  findOrderedRollout,
  findMissingRestart,
]
