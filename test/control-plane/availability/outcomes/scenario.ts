/** Plays events on a new application, and applies the checker after each one. */
import { expect } from 'vitest'
import { ADMIN_PASSWORD } from '../site.ts'
import { deployApplication } from './application.ts'
import { startChecker, type Violation } from './checker/checker.ts'
import { checkReport, followAdvice, type Scene, settle } from './checker/verdict.ts'
import { type Cluster, type Stops, stopAll } from './cluster.ts'
import type { TeamEvent } from './events/event.ts'
import type { Shape } from './shape.ts'

/** Only a safety net. The checker's own limits end a scenario, and they count rounds, which take longer on a busy machine. */
export const SCENARIO_TIMEOUT_MS = 3_600_000

export interface Outcome {
  readonly violations: readonly Violation[]
  /** After the last event, before any repair. */
  readonly hadOutage: boolean
  readonly message: string | undefined
  /** Every reason that `Degraded` has had. */
  readonly reasons: readonly string[]
  /** The reason of `Rotatable` before the first event. */
  readonly warning: string | undefined
  /** For the message of a failed test. */
  readonly timeline: string
}

async function expectNoPasswordLeak({ application, checker, printed }: Scene): Promise<void> {
  const { id, cluster, findLogin } = application
  const paths = [
    `/api/v1/namespaces/${id}/events`,
    `/apis/${findLogin().apiVersion}/namespaces/${id}/accountsets`,
  ]
  const reports = [findLogin(), ...(await Promise.all(paths.map(cluster.admin.get)))]
  const text = [JSON.stringify(reports), cluster.readLogs(), ...printed, ...checker.timeline].join()
  expect([ADMIN_PASSWORD, ...checker.passwords.list()].filter((password) => text.includes(password))).toEqual(
    [],
  )
}

async function playOn(scene: Scene, events: readonly TeamEvent[]): Promise<Outcome> {
  const { application, checker } = scene
  const fixes: (() => unknown)[] = []
  const stage = { ...scene, onFix: (fix: () => unknown) => void fixes.push(fix) }

  const readWarning = () => application.findCondition('Rotatable')?.reason
  // The first review may not have seen the new workload. This also lets the checker see it before any event.
  await checker.waitFor(() => [undefined, readWarning()].includes(events[0]?.warning))
  const warning = readWarning()

  for (const { id, actions } of events) {
    checker.note(`event ${id}`)
    for (const action of actions) await action(stage)
    await settle(scene)
    await checkReport(scene)
  }
  const hadOutage = checker.hasOutage()
  const message = checker.findReport()?.message
  await followAdvice(scene, events.length, async () => {
    for (const fix of fixes.toReversed()) await fix()
  })
  await expectNoPasswordLeak(scene)
  return {
    violations: checker.violations,
    hadOutage,
    message,
    reasons: checker.listReasons(),
    warning,
    timeline: checker.timeline.join('\n'),
  }
}

export async function play(cluster: Cluster, shape: Shape, events: readonly TeamEvent[]): Promise<Outcome> {
  const stops: Stops = []
  try {
    const application = await deployApplication(cluster, shape, stops)
    const checker = startChecker(application)
    stops.push(checker.stop)
    return await playOn({ application, checker, printed: [] }, events).catch((cause) => {
      throw new Error(`${cause}\n${checker.timeline.join('\n')}`, { cause })
    })
  } finally {
    await stopAll(stops)
  }
}

export const describeOutcome = ({ violations, timeline }: Outcome): string =>
  [...violations.map(({ rule, text }) => `violation of rule ${rule}: ${text}`), 'timeline:', timeline].join(
    '\n',
  )
