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
export const leaks = (haystack: string, passwords: Iterable<string>): readonly string[] =>
  [...passwords].filter((password) =>
    [password, ...disguises(password)].some((form) => haystack.includes(form)),
  )
