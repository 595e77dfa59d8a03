/** What responses have shown, collected for the secrecy suite. */
export const shown = {
  /** Passwords, split by whether a verifier or the plaintext is stored. */
  verified: new Set<string>(),
  plaintext: new Set<string>(),
  /** Every response that should not contain a password. */
  answers: [] as string[],
}

/** Records a response's password, or the whole response if it has none. */
export function note(credential: string, { status, text }: { status: number; text: string }): void {
  const password = status === 201 ? /"password":"([A-Za-z0-9]{32})"/.exec(text)?.[1] : undefined
  if (password === undefined) {
    shown.answers.push(text)
    return
  }
  const isPlaintext = /^(redis|mongodb)-/.test(credential)
  ;(isPlaintext ? shown.plaintext : shown.verified).add(password)
}

/** A password may hide in base64 with any of three alignments. */
const disguises = (password: string): readonly string[] =>
  ['', 'x', 'xx'].map((shift) => {
    const text = Buffer.from(`${shift}${password}`).toString('base64')
    return text.slice(shift.length === 0 ? 0 : 4, shift.length === 0 ? 42 : -4)
  })

/** The passwords that appear in the text, in plaintext or in base64. */
export function leaks(haystack: string, passwords: Iterable<string>): readonly string[] {
  const formsOf = (password: string) => [password, ...disguises(password)]
  const all = [...passwords]
  const mayInclude = createPrefilter(haystack, all.flatMap(formsOf))
  return all.filter((password) =>
    formsOf(password).some((form) => mayInclude(form) && haystack.includes(form)),
  )
}

const BLOCK = 16

/**
 * Reads the haystack once, because searching all of etcd for each of a thousand passwords takes minutes. Wherever a needle
 * of two blocks' length occurs, it covers a whole block of the haystack.
 */
function createPrefilter(haystack: string, needles: readonly string[]): (needle: string) => boolean {
  const blocksOf = (needle: string) => Array.from({ length: BLOCK }, (_, at) => needle.slice(at, at + BLOCK))
  const wanted = new Set(needles.flatMap(blocksOf))
  const found = new Set<string>()
  for (let at = 0; at < haystack.length; at += BLOCK) {
    const block = haystack.slice(at, at + BLOCK)
    if (wanted.has(block)) found.add(block)
  }
  return (needle) => needle.length < 2 * BLOCK || blocksOf(needle).some((block) => found.has(block))
}
