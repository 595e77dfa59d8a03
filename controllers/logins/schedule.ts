/** Determines when `spec.rotation` asks for a rotation: on request, or on a schedule in CronJob format. */
import { Cron } from 'croner'
import { type Login, type LoginSpec, rotationRequest } from '../../src/k8s/crds/login.ts'

/**
 * Whether `spec.rotation.request` differs from the last served request. An empty request never counts, because Helm may
 * recreate the Login without it.
 */
export const hasNewRequest = (login: Login, served: string): boolean =>
  rotationRequest(login) !== '' && rotationRequest(login) !== served

export const isScheduled = ({ spec: { rotation } }: Login): boolean =>
  Boolean(rotation?.schedule) && !rotation?.suspend

/** The first scheduled time after `since`, if any. None while suspended. Throws for an invalid schedule or time zone. */
export function nextScheduled(
  { schedule, timeZone, suspend }: LoginSpec['rotation'] = {},
  since: number,
): number | undefined {
  if (!schedule || suspend) return undefined
  // `sloppyRanges` reads "5/10" as every tenth value from 5, as a CronJob does. UTC is given as an offset, because the
  // library is slower with a named time zone.
  const zone = timeZone ? { timezone: timeZone } : { utcOffset: 0 }
  const cron = new Cron(splitFields(schedule).map(simplifyStar).join(' '), {
    mode: '5-part',
    sloppyRanges: true,
    ...zone,
  })
  return cron.nextRun(new Date(since))?.getTime()
}

const splitFields = (schedule: string): readonly string[] => schedule.trim().replaceAll('?', '*').split(/ +/)

/**
 * Reduces a field that contains a star, alone or with the step 1, to a plain star. A CronJob treats such a field as
 * unrestricted. That matters because a schedule that restricts both the day and the weekday fires when either matches.
 */
const simplifyStar = (field: string): string =>
  field.split(',').some((part) => /^\*(\/0*1)?$/.test(part)) ? '*' : field

const FIELDS = [
  { name: 'minute', size: 60, restarts: 'hour' },
  { name: 'hour', size: 24, restarts: 'day' },
  { name: 'day', size: 31, restarts: 'month' },
  { name: 'month', size: 12, restarts: 'year' },
  { name: 'weekday', size: 7, restarts: 'week' },
]

/** Describes a step that does not fit its field. A step of 90 days looks quarterly, but a CronJob would fire monthly. */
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

/** Describes an invalid time zone, or a schedule that is invalid or never fires. The CRD's schema checks only the syntax. */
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
