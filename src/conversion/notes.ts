/** A warning that does not prevent conversion. Contains names, never values. */
export type Note =
  | { readonly is: 'EndsInNewline'; readonly username: string }
  /** The legacy Secret's last-applied annotation holds plaintext passwords. */
  | { readonly is: 'LastApplied'; readonly secret: string }
  /** The HelmRelease's last-applied annotation holds plaintext passwords. */
  | { readonly is: 'ReleaseLastApplied'; readonly release: string }
  /** The legacy Secret has keys that belong to no account. */
  | { readonly is: 'KeysKept'; readonly secret: string; readonly keys: readonly string[] }
  /** The values hold passwords of users that were not converted. */
  | { readonly is: 'ValuesKept'; readonly release: string; readonly usernames: readonly string[] }
  /** A side effect of a rotation, as its rotator describes it. */
  | { readonly is: 'Restarts'; readonly username: string; readonly what: string }

const NAMED = 20

export const listed = (names: readonly string[]): string => {
  const more = names.length > NAMED ? ` and ${names.length - NAMED} more` : ''
  return `${names
    .slice(0, NAMED)
    .map((name) => JSON.stringify(name))
    .join(', ')}${more}`
}

export function wordsOfNote(note: Note): string {
  switch (note.is) {
    case 'EndsInNewline':
      return `the password of user ${JSON.stringify(note.username)} ends in a line break, which was kept as part of it: check that this is intended`
    case 'LastApplied':
      return `Secret ${JSON.stringify(note.secret)} has plaintext passwords in the annotation that kubectl apply left: it was neither copied nor removed`
    case 'ReleaseLastApplied':
      return `HelmRelease ${JSON.stringify(note.release)} has plaintext passwords in the annotation that kubectl apply left: remove it by hand`
    case 'KeysKept':
      return `Secret ${JSON.stringify(note.secret)} keeps keys that belong to no account in its definition: ${listed(note.keys)}: check what uses them`
    case 'ValuesKept':
      return `the values of release ${JSON.stringify(note.release)} keep the plaintext passwords of users that were not converted: ${listed(note.usernames)}`
    case 'Restarts':
      return `user ${JSON.stringify(note.username)} has a new password: ${note.what}`
  }
}
