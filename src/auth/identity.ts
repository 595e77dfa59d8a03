const CONTROL = /\p{Cc}/u

const AUTHENTICATED = 'system:authenticated'

/**
 * Whether a name survives transport unchanged. HTTP headers lose surrounding white space, and Go turns a lone
 * surrogate into U+FFFD. Either would turn one name into another.
 */
export const isCleanName = (name: string): boolean =>
  name === name.trim() && !CONTROL.test(name) && name.isWellFormed()

export const isAnonymous = ({
  username,
  groups,
}: {
  readonly username: string
  readonly groups: readonly string[]
}): boolean => username === 'system:anonymous' || groups.includes('system:unauthenticated')

/** Adds `system:authenticated`, and drops duplicate and empty groups. */
export const withAuthenticated = (groups: readonly string[]): readonly string[] => [
  ...new Set([...groups.filter((group) => group !== ''), AUTHENTICATED]),
]
