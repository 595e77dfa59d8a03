/** The report of `mintonce access`. `-o json` prints it as it is, so its field names are an interface. */
import type { Verdict, VerdictReason } from '../../src/client/verdict.ts'
import type { Finding } from '../../src/core/finding.ts'
import type { Block } from '../../src/credentials/team/block.ts'

export interface Report {
  /** False if there is any gap. */
  readonly isComplete: boolean
  readonly at: string
  /** Absent for all namespaces. */
  readonly namespace: string | undefined
  readonly person: string | undefined
  /** The API group that the mint service checks permissions in. */
  readonly apiGroup: string
  /** The passwords that work or may work. */
  readonly passwords: readonly Password[]
  /** The ended passwords whose sessions may remain. A full report has a note instead if the setup is the cause. */
  readonly sessions: readonly Password[]
  readonly grants: readonly Grant[]
  readonly blocks: readonly (ListedBlock & { readonly liftCommand: string })[]
  readonly endDates: readonly EndDate[]
  readonly otherUsers: readonly OtherUser[]
  readonly warnings: readonly Finding[]
  /** The parts that could not be read. */
  readonly gaps: readonly Finding[]
  /** The limits of the report, and how it has understood `--person`. */
  readonly notes: readonly string[]
}

/** A password that works or may work, or that has ended while its sessions may remain. */
export interface Password {
  readonly namespace: string
  readonly credential: string
  readonly username: string
  /** `Works` only if the engine has confirmed it. */
  readonly state: Exclude<Verdict['password'], 'None'>
  /** The reason for the state, as a code. */
  readonly cause: VerdictReason
  readonly person: string | undefined
  readonly team: string | undefined
  readonly slot: number | undefined
  /** `NAMESPACE/NAME` of the Login that has the password. */
  readonly login: string | undefined
  /** What its entry or team grants, or has last granted. */
  readonly access: string | undefined
  readonly mintedBy: string | undefined
  readonly mintedAt: string | undefined
  readonly expiresAt: string | undefined
  readonly endedAt: string | undefined
  /** Set if sessions may remain because of the setup, so that another revocation would not help. */
  readonly neverEndsSessions: true | undefined
  readonly reason: string | undefined
  /** What is in doubt, or why the holder is unknown. */
  readonly message: string | undefined
}

export const PERMISSIONS = [
  'Mint',
  'ReadLoginSecret',
  'ReadAdminSecret',
  'WriteAccountSecret',
  'EditAccountSet',
  'ReadPlaintextSecret',
  'WriteLogin',
] as const
export type Permission = (typeof PERMISSIONS)[number]

/** One permission that one binding gives one subject. A wide grant is a single row, however many accounts it covers. */
export interface Grant {
  readonly subject: { readonly kind: string; readonly name: string; readonly namespace?: string }
  readonly permission: Permission
  /** Absent for all namespaces. */
  readonly namespace: string | undefined
  /** The Credentials, Secrets, AccountSets or Logins that it is limited to. Absent for all of them. */
  readonly names: readonly string[] | undefined
  /** Absent if it has no `names`, and covers all namespaces or more than five databases. */
  readonly databases: readonly Database[] | undefined
  /** `KIND/NAME`, like `role`. */
  readonly binding: string
  readonly role: string
  /** Set if the subject is a component of Kubernetes, in a binding that Kubernetes maintains. */
  readonly isKubernetes?: true
}

export interface Database {
  /** `SERVER/DATABASE`, or `SERVER` if the database is unknown. The server is an AccountSet, an application or a host. */
  readonly name: string
  /** The access levels, roles and privileges on offer, or `admin`. Absent if no AccountSet grants any. */
  readonly access: string | undefined
}

export interface ListedBlock extends Block {
  readonly namespace: string
  readonly configMap: string
}

export interface EndDate {
  readonly namespace: string
  /** The name of the Credential. */
  readonly name: string
  readonly kind: 'Account' | 'Team'
  readonly notAfter: string
  readonly hasPassed: boolean
}

/** A user that can log in without a Credential. `Unnamed` counts the unmanaged users that a status has no room for. */
export interface OtherUser {
  readonly namespace: string
  readonly accountSet: string
  readonly kind: 'Stray' | 'Unmanaged' | 'Unnamed'
  readonly username?: string
  readonly count?: number
  readonly message?: string | undefined
}
