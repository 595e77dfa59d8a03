/** The AccountSets, the admin Secrets and the import folder of test/fixtures/format-7. */
import { fileURLToPath } from 'node:url'
import type { Login } from '../databases/server.ts'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredSets } from './stored-account-sets.ts'
import type { StoredTeams } from './stored-teams.ts'

/** One server's AccountSets. */
export interface StoredRotation
  extends Pick<StoredSets, 'engine' | 'sets' | 'accounts'>,
    Pick<StoredTeams, 'namespace' | 'teams' | 'login' | 'loginSecret'> {
  /** The port of the server, which the Secrets and the status contain. */
  readonly port: number
  /** One for each AccountSet. The first is in the middle of a rotation. */
  readonly adminSecrets: readonly Anything[]
  /** Its AccountSet was deleted. */
  readonly orphanedUser: Login
  /** A member of the removed team, with a password from before the removal. */
  readonly removedMember: Login
  /** A member of the removed team, with a password from after the removal. */
  readonly movedMember: Login
}

interface Stored {
  readonly madeAt: string
  /** On PostgreSQL, the admin user of the AccountSet `museum`. */
  readonly superuser: Login
  /** On PostgreSQL, the user in `poolerAuth`. */
  readonly lookupUser: Login
  readonly items: readonly StoredRotation[]
}

export const { madeAt, superuser, lookupUser, items: storedRotations }: Stored = fixture('account-sets', 7)

export interface Imported {
  /** The port of the server, which the folder, the chart and the Secrets contain. */
  readonly port: number
  readonly adminUser: Login
  readonly oldUsers: readonly Login[]
  /** The two Deployments that Helm does not manage, and the Secrets with their old passwords. */
  readonly workloads: readonly Anything[]
  /** Written by `import prepare`. */
  readonly preparedSecret: Anything
  /** Written by `helm upgrade` with the post-renderer. */
  readonly helmRecord: Anything
}

export const imported: Imported = fixture('import-cluster', 7)

export const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../fixtures/format-7/${name}`, import.meta.url))
