/**
 * Validates the reason that a caller gives for minting or revoking. The mint service, the plugins and the web UI share
 * this check.
 */

/** The maximum length of a reason in UTF-16 code units, as a browser counts them. */
const MAX_REASON_LENGTH = 200

/** Control characters, line separators, half of a surrogate pair, and the marks that reorder the text around them. */
const NOT_PLAIN_TEXT = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/u

/** Describes what is wrong with a reason. The text follows the field's name. */
export function findReasonProblem(reason: string): string | undefined {
  if (reason.length > MAX_REASON_LENGTH)
    return `must have at most ${MAX_REASON_LENGTH} characters, not ${reason.length}`
  return NOT_PLAIN_TEXT.test(reason) ? 'must be one line of text, without control characters' : undefined
}
