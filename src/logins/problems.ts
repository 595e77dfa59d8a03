/** What can be wrong with a Login. */
import { type LoginSpec, nextScheduled } from './login.ts'

/** The schema checks only the form of a schedule, so the helper asks this too. */
export function findScheduleProblem(rotation: LoginSpec['rotation']): string | undefined {
  const { schedule, timeZone } = rotation ?? {}
  if (!schedule) return undefined
  if (timeZone && !fires({ schedule: '@daily', timeZone }))
    return `spec.rotation.timeZone: ${JSON.stringify(timeZone)} is not a time zone, such as Europe/Berlin`
  if (fires({ schedule })) return undefined
  return `spec.rotation.schedule: ${JSON.stringify(schedule)} never fires: its fields are minute, hour, day, month and weekday`
}

function fires(rotation: LoginSpec['rotation']): boolean {
  try {
    return nextScheduled(rotation, 0) !== undefined
  } catch {
    return false
  }
}
