/** Reads from the status of an AccountSet which passwords the operator has ended because of an end date. */

interface Row {
  readonly secretVersion?: string
  readonly expiredAt?: string
  readonly expired?: readonly { readonly at: string; readonly versions: string }[]
}

/** Maps the `resourceVersion` of each such Secret, which is unique, to the time at which its password expired. */
export function indexExpired(
  status: { readonly users?: readonly Row[]; readonly teams?: readonly Row[] } = {},
): ReadonlyMap<string, string> {
  const { users = [], teams = [] } = status
  const byVersion = new Map<string, string>()
  for (const { secretVersion, expiredAt } of users)
    if (secretVersion && expiredAt) byVersion.set(secretVersion, expiredAt)
  for (const { at, versions } of teams.flatMap(({ expired = [] }) => expired))
    for (const version of versions.split(' ')) byVersion.set(version, at)
  return byVersion
}
