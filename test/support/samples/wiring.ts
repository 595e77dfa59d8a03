import { createHash } from 'node:crypto'

/** The entries of `spec.valuesFrom` that admission writes for `valuesPath: _accounts`. Takes simple usernames only. */
export const wiringOf = (release: string, usernames: readonly string[]) =>
  usernames.map((username) => ({
    kind: 'Secret',
    name: `${release}.${username}.account`,
    valuesKey: 'password',
    targetPath: `_accounts.u${createHash('sha256').update(username).digest('hex')}`,
  }))
