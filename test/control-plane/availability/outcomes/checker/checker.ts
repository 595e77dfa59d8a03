/**
 * Compares the truth with the Login's status in rounds, for as long as a scenario runs. Time limits count rounds, which
 * take longer on a busy machine.
 */
import type { Anything } from '../../../../support/kube.ts'
import { repeat } from '../../../import-application.ts'
import type { Application } from '../application.ts'
import { LOGIN } from '../shape.ts'
import { ROUND_SECONDS } from './clock.ts'
import { trackPasswords } from './passwords.ts'
import { describeTruth, findTruth, type Truth } from './truth.ts'

/** See the four rules in ../README.md. */
export type Rule = 1 | 2 | 3 | 4

export interface Violation {
  readonly rule: Rule
  readonly text: string
}

const NEVER = Number.NEGATIVE_INFINITY
const SLACK_SECONDS = 30
const REPORT_SECONDS = 60 + SLACK_SECONDS
const CLEAR_SECONDS = 15 + SLACK_SECONDS
/** Every rotation looks stalled for a moment, which must not excuse a false alarm. Measured in real time. */
const BRIEF_STALL_MS = 8000
const OUTAGE_REASONS = ['PodsLockedOut', 'WorkloadDown']
export const AT_RISK = 'PodsMayBeLockedOut'

export type Checker = ReturnType<typeof startChecker>

export function startChecker(application: Application) {
  const { id, cluster, kubelet, findCondition } = application
  const passwords = trackPasswords(application)
  const violations: Violation[] = []
  const timeline: string[] = []
  const startedAt = Date.now()
  /** In the checker's seconds. */
  const times = { now: 0, lastChange: 0, lastUnhealthy: NEVER, lastUncertain: NEVER, lastUnstalled: 0 }
  let truths: readonly Truth[] = []
  let [fingerprint, lastState, lastHealthyAt] = ['', '', Date.now()]
  let hasWarnedOfUnequalUsers = false
  /** The reasons that `Degraded` has had: in this round, and ever. */
  const reasons = { inRound: new Set<string>(), ever: new Set<string>() }
  let nextRound = Promise.withResolvers<void>()

  const note = (text: string) => timeline.push(`${Math.round((Date.now() - startedAt) / 1000)} s: ${text}`)
  function describeState(): string {
    const conditions = ['Ready', 'Degraded', 'Rotatable'].flatMap((type) => findCondition(type) ?? [])
    const described = conditions
      .filter(({ reason }) => reason !== 'NoObstacle')
      .map(({ type, status, reason, message }) => `${type}=${status} ${reason}: ${message}`)
    return [...truths.map(describeTruth), ...described].join('\n    ')
  }
  /** Keeps only the first violation of each rule. */
  function violate(rule: Rule, text: string): void {
    if (violations.some((violation) => violation.rule === rule)) return
    violations.push({ rule, text: `${text}\n    ${describeState()}` })
    note(`violation of rule ${rule}`)
  }

  const isDegraded = (): boolean => findCondition('Degraded')?.status === 'True'
  function noteReason(): void {
    if (isDegraded()) for (const seen of Object.values(reasons)) seen.add(findCondition('Degraded').reason)
  }
  cluster.cache.listen('Login', id, noteReason)

  /** New pods fail because the two users differ. The warning before the rotation counts as the report. */
  const isForewarned = ({ pods }: Truth) =>
    hasWarnedOfUnequalUsers && pods.some(({ failure }) => failure === 'privilege')
  const findStalled = () => truths.filter((truth) => truth.mustBeReported && !isForewarned(truth))

  /** Pods that reload the Secret need only a new password, and the Login is `Stalled` until it may deliver one. */
  function findReport(): Anything {
    const accepted = findStalled().every(({ isUncertain }) => isUncertain)
      ? [...OUTAGE_REASONS, AT_RISK]
      : OUTAGE_REASONS
    if (isDegraded() && accepted.includes(findCondition('Degraded').reason)) return findCondition('Degraded')
    const needOnlySecret = findStalled().every(({ pods }) => pods.some((pod) => pod.reloads && pod.failure))
    return needOnlySecret ? findCondition('Stalled') : undefined
  }

  async function observe(): Promise<void> {
    const [username = '', password = ''] = ['username', 'password'].map((key) =>
      kubelet.readSecret(LOGIN, key),
    )
    const mayFail =
      kubelet.describePods().some(({ failure }) => failure) || truths.some((truth) => !truth.hasReadyPod)
    const secretWorks = !mayFail || (username !== '' && (await passwords.works({ username, password })))
    const pods = kubelet.describePods()
    const circumstances = { now: Date.now(), deliveries: passwords.countDelivered(), secretWorks }
    truths = (['Deployment', 'StatefulSet', 'Job'] as const)
      .flatMap((kind) => cluster.cache.list(kind, id))
      .map((workload) => {
        const before = truths.find(({ name }) => name === workload.metadata.name)
        return findTruth(workload, pods, circumstances, before)
      })

    const current = JSON.stringify([
      password,
      pods.map(({ uid, isReady, isStuck, failure }) => [uid, isReady, isStuck, failure]),
    ])
    // A pod that is still starting after its deadline is not going to change.
    const isStalled = truths.some(({ mustBeReported }) => mustBeReported)
    const isChanging = !isStalled && pods.some(({ isStarting, isTerminating }) => isStarting || isTerminating)
    if (current !== fingerprint || isChanging) times.lastChange = times.now
    fingerprint = current
    if (describeState() !== lastState) note(describeState())
    lastState = describeState()
  }

  function checkStatus(): void {
    if (findStalled().length === 0) times.lastUnstalled = times.now
    else if (times.now - times.lastUnstalled > REPORT_SECONDS && !findReport())
      violate(2, `the Login does not report an outage that has been stalled for ${REPORT_SECONDS} s`)

    if (!truths.some(({ mayPage }) => mayPage)) lastHealthyAt = Date.now()
    else if (Date.now() - lastHealthyAt > BRIEF_STALL_MS) times.lastUnhealthy = times.now
    if (truths.some(({ isOverdue }) => isOverdue)) times.lastUnhealthy = times.now
    if (truths.some(({ isUncertain }) => isUncertain)) times.lastUncertain = times.now
    for (const reason of reasons.inRound)
      if (times.now - findLastTrue(reason) > CLEAR_SECONDS)
        violate(
          4,
          `the Login reports ${reason}, although the application is healthy or is being replaced in time`,
        )
    reasons.inRound.clear()
    noteReason()
  }

  /** When this reason of `Degraded` was last justified. Only one warning may describe a healthy application. */
  const findLastTrue = (reason: string): number =>
    reason === AT_RISK ? Math.max(times.lastUnhealthy, times.lastUncertain) : times.lastUnhealthy

  const stopRounds = repeat(async () => {
    try {
      await observe()
      checkStatus()
      for (const text of await passwords.findViolations()) violate(1, text)
    } catch (error) {
      nextRound.promise.catch(() => undefined)
      nextRound.reject(error)
      throw error
    }
    nextRound.resolve()
    nextRound = Promise.withResolvers()
    await cluster.awaitEndOfRound()
    times.now += ROUND_SECONDS
  })

  /** Returns false if the time is up first. */
  async function waitFor(
    isDone: () => boolean | Promise<boolean>,
    seconds = REPORT_SECONDS,
  ): Promise<boolean> {
    const end = times.now + seconds
    do {
      await nextRound.promise
      if (await isDone()) return true
    } while (times.now < end)
    return false
  }

  return {
    passwords,
    violations,
    timeline,
    note,
    violate,
    waitFor,
    findStalled,
    findReport,
    isDegraded,
    hasViolated: (rule: Rule) => violations.some((violation) => violation.rule === rule),
    readTruths: () => truths,
    hasOutage: () => truths.some(({ outage }) => outage),
    isJustified: () => findLastTrue(findCondition('Degraded').reason) === times.now,
    listReasons: () => [...reasons.ever],
    /** For how long neither the pods nor the Secret have changed. */
    countQuietSeconds: () => times.now - times.lastChange,
    markChange(): void {
      times.lastChange = times.now
    },
    acceptUnequalUsers(): void {
      hasWarnedOfUnequalUsers = true
    },
    stop: () => stopRounds().finally(passwords.close),
  }
}
