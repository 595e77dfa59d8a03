/** Formats times and durations for display. */

export const [MINUTE, HOUR, DAY] = [60, 3600, 86_400]

const UNITS = [
  { name: 'day', seconds: DAY },
  { name: 'hour', seconds: HOUR },
  { name: 'minute', seconds: MINUTE },
  { name: 'second', seconds: 1 },
]

export const plural = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`

/** Formats a duration in its largest unit. By default, it is rounded down, as an age is. */
export function roughly(seconds: number, round = Math.floor): string {
  const unit = UNITS.find((each) => seconds >= each.seconds)
  return unit ? plural(round(seconds / unit.seconds), unit.name) : '0 seconds'
}

/** Formats a duration in the largest unit that loses nothing, such as "90 minutes". */
export function exactly(seconds: number): string {
  const unit = UNITS.find((each) => seconds % each.seconds === 0)
  return unit ? plural(seconds / unit.seconds, unit.name) : plural(seconds, 'second')
}

/** Returns the seconds until a timestamp, which are negative for one in the past. */
export const secondsUntil = (timestamp: string, now: number): number => (Date.parse(timestamp) - now) / 1000

/** Formats a time span that lies ahead. Below three days, it counts hours, because rounding to days would lose too much. */
const ahead = (seconds: number): string =>
  seconds >= DAY && seconds < 3 * DAY - HOUR / 2
    ? plural(Math.round(seconds / HOUR), 'hour')
    : roughly(seconds, Math.round)

export function relative(timestamp: string, now: number): string {
  const seconds = secondsUntil(timestamp, now)
  if (seconds >= 1) return `in ${ahead(seconds)}`
  return seconds > -MINUTE ? 'just now' : `${roughly(-seconds)} ago`
}

/** Formats the remaining time, such as "0:59:58". A day or more is given roughly. */
export function countdown(seconds: number): string {
  if (seconds >= DAY) return ahead(seconds)
  const part = (value: number) => String(Math.floor(value) % 60).padStart(2, '0')
  return `${Math.floor(seconds / HOUR)}:${part(seconds / MINUTE)}:${part(seconds)}`
}

/** Formats a timestamp in the viewer's time zone, and names that zone. */
export const absolute = (timestamp: string | number): string =>
  new Date(timestamp).toLocaleString(undefined, {
    year: 'numeric',
    month: 'short',
    day: 'numeric',
    hour: 'numeric',
    minute: '2-digit',
    second: '2-digit',
    timeZoneName: 'short',
  })

export const describeStale = (readAt: number): string =>
  `This may be out of date. It shows the state of ${absolute(readAt)}.`
