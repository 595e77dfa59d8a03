/** What the generated types add to the CRDs. A new field needs no entry here. */
import { KINDS, type Kind } from '../reference/schemas.ts'

/** Each table is keyed by the path of a field, such as `spec.accounts[].name`. */
export interface TypedKind extends Kind {
  /** The name of the generated files, without an extension. */
  readonly file: string
  /** The folder of the shapes, if the mint service does not use them. */
  readonly shapesFolder?: string
  /** The objects that get a named type and shape. All others are inlined. */
  readonly names: Readonly<Record<string, string>>
  /**
   * The possible values of fields that have no exact `enum`. The schema of a status stays loose, so that the API
   * server accepts a status from another version of the controller.
   */
  readonly values: Readonly<Record<string, readonly (string | number | boolean)[]>>
  /** Optional fields that a default or the controller always sets. */
  readonly alwaysSet: readonly string[]
  /** Whether the controller clears a field of the status by setting it to `undefined`. */
  readonly allowsUndefinedInStatus: boolean
}

const OBSERVED_GENERATIONS = ['status.observedGeneration', 'status.conditions[].observedGeneration']
const BYPASSES = ['Partition', 'DefinerRoutine', 'View']

const ACCOUNT_SET: TypedKind = {
  ...KINDS.AccountSet,
  file: 'account-set',
  names: {
    spec: 'AccountSetSpec',
    'spec.server': 'ServerSpec',
    'spec.accounts[]': 'AccountSpec',
    'spec.teams[]': 'TeamSpec',
    status: 'AccountSetStatus',
    'status.users[]': 'UserStatus',
    'status.teams[]': 'TeamStatus',
    'status.strayUsers[]': 'StrayUser',
    'status.removed': 'Removals',
    'status.otherUsers': 'OtherUsers',
    'status.repairs[]': 'RepairedUser',
    'status.poolerAuth': 'PoolerAuthStatus',
    'status.replicas': 'ReplicasStatus',
    'status.cluster': 'ClusterStatus',
    'status.conditions[]': 'AccountSetCondition',
  },
  values: {
    'spec.accounts[].users': [1, 2],
    'status.users[].hasOtherPassword': [true],
    'status.users[].hasStalePassword': [true],
    'status.users[].isEndedByDeletion': [true],
    'status.users[].staysLocked': [true],
    'status.users[].keepsSessions': [true],
    'status.teams[].keepsSessions': [true],
    'status.users[].bypasses[]': BYPASSES,
    'status.teams[].bypasses[]': BYPASSES,
    'status.teams[].mayHaveLostMembers': [true],
    'status.repairs[].change': [
      'Dropped',
      'Unlocked',
      'Locked',
      'Password',
      'Expiry',
      'Privileges',
      'Role',
      'Session',
      'Marker',
      'Renamed',
    ],
    'status.conditions[].type': ['Ready', 'Stalled', 'RepeatedRepairs'],
    'status.conditions[].status': ['True', 'False'],
  },
  alwaysSet: OBSERVED_GENERATIONS,
  allowsUndefinedInStatus: false,
}

const LOGIN: TypedKind = {
  ...KINDS.Login,
  file: 'login',
  shapesFolder: 'cli/shared/k8s/generated',
  names: {
    spec: 'LoginSpec',
    status: 'LoginStatus',
    'status.restarts[]': 'WorkloadRestart',
    'status.conditions[]': 'LoginCondition',
  },
  values: {
    'status.hasLockedOutPods': [true],
    'status.conditions[].type': ['Ready', 'Stalled', 'Rotatable', 'Degraded'],
  },
  alwaysSet: OBSERVED_GENERATIONS,
  allowsUndefinedInStatus: true,
}

export const TYPED_KINDS = { AccountSet: ACCOUNT_SET, Login: LOGIN }
