/**
 * Lists the platform accounts whose password the conversion's job can rotate (`rotate.ts`), each with its "rotator",
 * the method that applies the new password. The job reports other platform accounts for manual rotation.
 */
import { quoteName } from '../skip-causes.ts'
import { changeMariadbRoot } from './mariadb-root.ts'

/** How an engine receives a new password. */
type Rotator =
  /** We change it in a pod, before updating the Secret. */
  | { readonly by: 'exec'; readonly change: typeof changeMariadbRoot; readonly sideEffect: string }
  /** The chart reads the Secret during a Helm upgrade. */
  | { readonly by: 'upgrade' }

/**
 * The side effect of a new root password. The probes of mariadb-operator 25.10.2 log in as root with the password that
 * the container was started with (`pkg/builder/container_builder.go`).
 */
const MARIADB_RESTARTS =
  'the probes of its pods still use the old one, so the database restarts within minutes; with replication or Galera, delete its pods one after the other (docs/platform/converting-applications.md)'

/** The supported rotators, by application kind and username. */
const ROTATORS: ReadonlyMap<string, Rotator> = new Map<string, Rotator>([
  ['MariaDB/root', { by: 'exec', change: changeMariadbRoot, sideEffect: MARIADB_RESTARTS }],
  ['ClickHouse/backup', { by: 'upgrade' }],
])

export const rotatorOf = (kind: string, username: string): Rotator | undefined =>
  ROTATORS.get(`${kind}/${username}`)

export const sideEffectNotes = (kind: string, rotated: readonly string[]): readonly string[] =>
  rotated.flatMap((username) => {
    const rotator = rotatorOf(kind, username)
    return rotator?.by === 'exec'
      ? `a new password for user ${quoteName(username)} has a side effect: ${rotator.sideEffect}`
      : []
  })
