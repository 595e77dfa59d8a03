/**
 * What a check reports. The parts stay separate until they are printed, so that no code has to read a sentence: `check`
 * joins them with a colon, and `doctor` prints the remedy on a line of its own.
 */

/** What is wrong, and how to fix it. */
export interface Remark {
  readonly message: string
  /** Absent if the message already shows the fix, as in "spec.username: required". */
  readonly remedy?: string | undefined
  /** The label that the object lacks, if setting it to "true" is the whole fix. */
  readonly label?: string
}

export interface Finding extends Remark {
  /** The kind of problem in CamelCase, like the reason of a condition. */
  readonly reason: string
  /** The field, workload or permission that it is about, where code needs to know that. */
  readonly subject?: string | undefined
}

/** A value, or a falsy one if there is nothing to report. */
export type Maybe<T> = T | false | '' | undefined

export const remark = (message: string, remedy?: string): Remark => ({ message, remedy })

export const finding = (reason: string, message: string, remedy?: string): Finding => ({
  reason,
  message,
  remedy,
})

export const toSentence = ({ message, remedy }: Remark): string =>
  remedy ? `${message}: ${remedy}` : message

/** Completes a remark that continues a sentence, such as "is ignored", with the start of that sentence. */
export const prefix = <T extends Remark>(start: string, rest: T): T => ({
  ...rest,
  message: `${start} ${rest.message}`,
})

/** Gives a reason to a remark, or to a sentence that has no separate remedy. */
export function withReason(reason: string, found: Maybe<Remark | string>): Finding | undefined {
  if (!found) return undefined
  return typeof found === 'string' ? finding(reason, found) : { ...found, reason }
}

/** Drops the falsy entries and the repeated ones. */
export function collect<T extends Remark>(found: readonly Maybe<T>[]): readonly T[] {
  const present = found.filter((each): each is T => Boolean(each))
  return [...new Map(present.map((each) => [toSentence(each), each])).values()]
}
