/**
 * A message that keeps resource fields separate from the surrounding text. A status refers to such a field by its path,
 * and a command by the flag that sets it.
 */

interface Field {
  /** The path of the field as a status shows it, such as `server.tls.mode` or `spec.server.host`. */
  readonly path: string
}

/**
 * The two versions of a phrase that depends on who is acting: a controller in the cluster, or a command on the user's
 * machine.
 */
interface Wording {
  readonly inStatus: Message
  readonly inCommand: Message
}

export type Message = string | Field | Wording | readonly Message[]

export const fieldAt = (path: string): Field => ({ path })

/** A template tag that builds a `Message` from text and other messages. */
export const message = (texts: TemplateStringsArray, ...values: readonly Message[]): Message =>
  texts.flatMap((text, index) => [text, values[index] ?? ''])

/** Separates the sentences with spaces, and drops the missing ones. */
export const joinSentences = (sentences: readonly (Message | undefined)[]): readonly Message[] =>
  sentences.flatMap((sentence) => (sentence ? [' ', sentence] : [])).slice(1)

function format(part: Message, wording: keyof Wording, nameField: (path: string) => string): string {
  if (typeof part === 'string') return part
  if ('path' in part) return nameField(part.path)
  if ('inStatus' in part) return format(part[wording], wording, nameField)
  return part.map((each) => format(each, wording, nameField)).join('')
}

export const formatForStatus = (whole: Message): string => format(whole, 'inStatus', (path) => path)

export const formatForCommand = (whole: Message, toFlag: (path: string) => string): string =>
  format(whole, 'inCommand', toFlag)

/** An error that is safe to show. Its `message` has the wording for a status. */
export class ExplainedError extends Error {
  readonly explanation: Message
  constructor(explanation: Message) {
    super(formatForStatus(explanation))
    this.explanation = explanation
  }
}
