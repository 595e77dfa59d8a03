/** The Login resource, as defined in `deploy/logins/crd.yaml`. */
import { Cron } from 'croner'

export const GROUP = 'delivery.credentials.cozystack.io'
export const LOGINS = { group: GROUP, version: 'v1alpha1', plural: 'logins' } as const
export const LOGIN_API_VERSION = `${GROUP}/${LOGINS.version}` as const

/** Names a Login, a Credential or a Secret. */
export interface Name {
  readonly namespace: string
  readonly name: string
}

type Texts = Readonly<Record<string, string>>

export interface Login {
  readonly metadata: Name & {
    readonly uid: string
    readonly generation: number
    readonly resourceVersion: string
  }
  readonly spec: LoginSpec
  readonly status?: LoginStatus
}

export interface LoginSpec {
  readonly credentials: { readonly namespace?: string; readonly names: readonly string[] }
  readonly secret?: {
    readonly name?: string
    readonly type?: string
    readonly labels?: Texts
    readonly annotations?: Texts
    readonly data?: Texts
    /** Where the application's pods have the key ca.crt. */
    readonly caFile?: string
  }
  readonly rotation?: {
    readonly schedule?: string
    readonly timeZone?: string
    readonly suspend?: boolean
    readonly request?: string | number
    readonly skipChecks?: boolean
  }
  readonly restart?: boolean
  readonly overlapSeconds?: number
  readonly settleSeconds?: number
  readonly readyDuringOverlap?: boolean
  readonly standbyLagSeconds?: number
}

export interface LoginStatus {
  readonly observedGeneration: number
  readonly active?: (Name & { readonly id: string; readonly revision: number }) | undefined
  readonly retiring?: readonly (Name & { readonly id: string })[] | undefined
  readonly claim?: (Name & { readonly helper: string }) | undefined
  readonly delivering?: readonly (Name & { readonly id: string })[] | undefined
  readonly observedRequest?: string | undefined
  readonly lastRotationTime?: string | undefined
  readonly nextRotationTime?: string | undefined
  readonly waitingFor?: string | undefined
  readonly conditions?: readonly LoginCondition[]
}

export interface LoginCondition {
  readonly type: 'Ready' | 'Stalled' | 'Rotatable' | 'Degraded'
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason: string
  readonly message: string
  readonly observedGeneration: number
  readonly lastTransitionTime: string
}

export const fullName = ({ namespace, name }: Name): string => `${namespace}/${name}`

export const secretName = ({ metadata, spec }: Login): string => spec.secret?.name ?? metadata.name

export const accountNames = ({ metadata, spec: { credentials } }: Login): readonly Name[] =>
  credentials.names.map((name) => ({ namespace: credentials.namespace ?? metadata.namespace, name }))

export const rotationRequest = ({ spec }: Login): string => String(spec.rotation?.request ?? '')

/** A request that has disappeared, as when Helm creates the Login again, asks for nothing. */
export const hasNewRequest = (login: Login, served: string): boolean =>
  rotationRequest(login) !== '' && rotationRequest(login) !== served

export const findCondition = ({ status }: Login, wanted: LoginCondition['type']) =>
  status?.conditions?.find(({ type }) => type === wanted)

export const readyCondition = (login: Login) => findCondition(login, 'Ready')

/** The first scheduled time after `since`. Undefined if there is none. Throws for an invalid schedule or time zone. */
export function nextScheduled(
  { schedule, timeZone, suspend }: LoginSpec['rotation'] = {},
  since: number,
): number | undefined {
  if (!schedule || suspend) return undefined
  // As in a CronJob, "5/10" is a step from 5. The library's time zones are slower than an offset.
  const zone = timeZone ? { timezone: timeZone } : { utcOffset: 0 }
  const cron = new Cron(splitFields(schedule).map(simplifyStar).join(' '), {
    mode: '5-part',
    sloppyRanges: true,
    ...zone,
  })
  return cron.nextRun(new Date(since))?.getTime()
}

const splitFields = (schedule: string): readonly string[] => schedule.trim().replaceAll('?', '*').split(/ +/)

/** If both the day and the weekday are restricted, either one fires. In a CronJob, a star with the step 1 restricts nothing. */
const simplifyStar = (field: string): string =>
  field.split(',').some((part) => /^\*(\/0*1)?$/.test(part)) ? '*' : field

const FIELDS = [
  { name: 'minute', size: 60, restarts: 'hour' },
  { name: 'hour', size: 24, restarts: 'day' },
  { name: 'day', size: 31, restarts: 'month' },
  { name: 'month', size: 12, restarts: 'year' },
  { name: 'weekday', size: 7, restarts: 'week' },
]

/** A step of 90 days looks like a quarter. A CronJob would fire every month. */
function findStepProblem(schedule: string): string | undefined {
  const fields = splitFields(schedule)
  for (const [index, { name, size, restarts }] of FIELDS.entries()) {
    const steps = [...(fields[index] ?? '').matchAll(/\/(\d+)/g)].map(([, digits]) => Number(digits))
    const wrong = steps.find((step) => step < 1 || step > size)
    if (wrong !== undefined)
      return `the step /${wrong} in the ${name} field must be from 1 to ${size}, because counting starts again each ${restarts}. For example, "0 0 1 */3 *" fires every three months`
  }
  return undefined
}

/** The schema checks only the syntax of a schedule, so the Login controller also runs this check. */
export function findScheduleProblem(rotation: LoginSpec['rotation']): string | undefined {
  const { schedule, timeZone } = rotation ?? {}
  if (!schedule) return undefined
  if (timeZone && !fires({ schedule: '@daily', timeZone }))
    return `spec.rotation.timeZone: ${JSON.stringify(timeZone)} is not a time zone, such as Europe/Berlin`
  if (fires({ schedule })) return undefined
  const stepProblem = findStepProblem(schedule)
  if (stepProblem) return `spec.rotation.schedule: ${stepProblem}`
  return `spec.rotation.schedule: ${JSON.stringify(schedule)} never fires: its fields are minute, hour, day, month and weekday`
}

function fires(rotation: LoginSpec['rotation']): boolean {
  try {
    return nextScheduled(rotation, 0) !== undefined
  } catch {
    return false
  }
}

/** The Login's Secret. */
export const secretOf = (login: Login): Name => ({
  namespace: login.metadata.namespace,
  name: secretName(login),
})
