/** What `mintonce import` leaves in a cluster, and other components must recognize. */

/** The field manager of the writes of `import prepare` and `import finish`. */
export const IMPORT_FIELD_MANAGER = 'mintonce-import'

/** Starts the name of an entry that adopts an application's former user, only so that `import finish` can lock it. */
export const OLD_USER_PREFIX = 'old-'

interface Account {
  readonly metadata: { readonly name: string }
  readonly spec: { readonly accountSet?: string }
  readonly status: {
    readonly password: { readonly origin: string; readonly setElsewhere?: boolean }
    readonly history: readonly { readonly operation: string }[]
  }
}

/**
 * Whether this is the account of such an entry, which nobody should mint. Before `import finish`, that would lock the
 * application out, and afterward it would unlock a user that often owns the tables.
 */
export function isOldUser({ metadata, spec, status: { password, history } }: Account): boolean {
  const hasOldName =
    spec.accountSet !== undefined && metadata.name.startsWith(`${spec.accountSet}.${OLD_USER_PREFIX}`)
  const wasAdopted = password.setElsewhere === true || password.origin === 'Revoked'
  return hasOldName && wasAdopted && !history.some(({ operation }) => operation === 'Mint')
}
