/** Builds the planner's input for its tests, and summarizes the step that it returns. */
import type { LoginAccount } from '../../../../controllers/logins/accounts.ts'
import {
  type Consumer,
  kubectlName,
  restartAnnotation,
} from '../../../../controllers/logins/consumers/consumers.ts'
import { plan } from '../../../../controllers/logins/plan/plan.ts'
import type { LoginStep, ObservedState } from '../../../../controllers/logins/plan/step.ts'
import {
  type Delivery,
  readClaim,
  readDelivery,
  render,
  withClaim,
} from '../../../../controllers/logins/secret/secret.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import { fullName, type Login, type LoginSpec, type LoginStatus } from '../../../../src/k8s/crds/login.ts'
import type { ObjectMeta, Secret } from '../../../../src/k8s/objects.ts'

export const NOW = Date.parse('2030-01-10T12:00:00Z')
export const HOUR_MS = 3_600_000
const LOGIN: Login = {
  metadata: { namespace: 'shop', name: 'orders', uid: 'uid', generation: 1, resourceVersion: '1' },
  spec: { credentials: { namespace: 'db', names: ['a', 'b'] } },
}

/** The id "b2" means the second password of account b. */
export const ref = (id: string) => ({ namespace: 'db', name: id.charAt(0), id })
export const pair = (id: string) => ({ username: id.charAt(0), password: `password-${id}` })
export const held = (id: string) => ({ ...ref(id), ...pair(id) })
export const entry = (operation: string, by: string) =>
  ({ operation, by, at: '2030-01-10T11:00:00Z' }) as LoginAccount['history'][number]

export const minted = (id: string, more: Partial<LoginAccount> = {}): LoginAccount => ({
  ...ref(id),
  username: id.charAt(0),
  origin: 'Minted',
  history: [entry('Mint', 'helper')],
  applied: { status: 'True', reason: 'Applied', message: 'applied' },
  preconditions: {},
  deliverTo: 'shop/orders',
  consents: true,
  isListed: true,
  ...more,
})
export const unused = (name: string, more: Partial<LoginAccount> = {}) =>
  minted(name, { id: '', origin: 'NotIssued', history: [], ...more })
export const revoked = (name: string, by: string, more: Partial<LoginAccount> = {}) =>
  minted(`${name}0`, { origin: 'Revoked', history: [entry('Revoke', by), entry('Mint', 'helper')], ...more })

export const PENDING = { applied: { status: 'False', reason: 'Pending', message: 'not yet' } } as const
export const FAILED = { applied: { status: 'False', reason: 'Failed', message: 'no such role' } } as const
export const SILENT = { applied: { status: 'Unknown', reason: 'NotReported', message: 'no report' } } as const
export const UNREADABLE = {
  applied: { status: 'Unknown', reason: 'Unreadable', message: 'timed out' },
} as const

export function secretOf(id: string, more: Partial<Delivery> = {}): Secret {
  const at = toTimestamp(NOW - HOUR_MS)
  const delivery = { ...ref(id), revision: 1, at, request: '', isRolling: false, retiring: [], ...more }
  return render(LOGIN, undefined, pair(id), delivery)
}
export const SECRET = secretOf('a1')
/** A Secret that the controller has never written. */
export const foreignSecret = (metadata: Partial<ObjectMeta> = {}): Secret => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'orders', ...metadata },
})
export const withMetadata = (metadata: object) => ({
  ...SECRET,
  metadata: { ...SECRET.metadata, ...metadata },
})
export const claimed = (name: string, helper = 'me') => withClaim(SECRET, { namespace: 'db', name, helper })
export const statusOf = (id: string, revision: number, more: Partial<LoginStatus> = {}): LoginStatus => ({
  observedGeneration: 1,
  active: { ...ref(id), revision },
  lastRotationTime: toTimestamp(NOW - HOUR_MS),
  ...more,
})

export const consumer = (kind: Consumer['kind'], id: string, more: Partial<Consumer> = {}): Consumer => ({
  kind,
  name: 'web',
  createdAt: NOW - 2 * HOUR_MS,
  annotations: { [restartAnnotation(LOGIN)]: id },
  uses: { variables: [['username', 'password']], files: [], fixedFiles: [] },
  hasStarted: kind === 'pod',
  reads: kind === 'pod' ? [{ keys: ['username', 'password'] }] : undefined,
  ...more,
})

export interface Given extends Partial<Omit<ObservedState, 'login' | 'accounts' | 'consumers'>> {
  /** By default, one ordinary Deployment. */
  readonly consumers?: readonly Consumer[] | 'unknown'
  readonly spec?: Partial<LoginSpec>
  readonly status?: LoginStatus
  readonly accounts?: readonly LoginAccount[]
}

export const planFor = (given: Given): LoginStep => plan(observedFor(given))

export function observedFor({
  spec,
  status,
  accounts = [minted('a1'), unused('b')],
  consumers = [consumer('deployment', 'a1')],
  ...more
}: Given): ObservedState {
  return {
    login: { ...LOGIN, spec: { ...LOGIN.spec, ...spec }, ...(status && { status }) },
    secret: SECRET,
    accounts: new Map(accounts.map((account) => [fullName(account), account])),
    held: undefined,
    controllerId: 'me',
    now: NOW,
    quietMs: 0,
    mayMintAt: 0,
    ...(consumers !== 'unknown' && { consumers }),
    ...more,
  }
}

function describeRecord(secret: Secret): string {
  const { id, isRolling, retiring = [] } = readDelivery(secret) ?? {}
  return [id, ...(isRolling ? ['rolling'] : []), ...retiring.map((old) => `retiring ${old.id}`)].join(', ')
}

export function summarize(step: LoginStep): string {
  switch (step.do) {
    case 'stop':
      return step.state.until
        ? `${step.state.reason} for ${(step.state.until - NOW) / 1000} s`
        : step.state.reason
    case 'find-consumers':
      return step.triesRestarts ? 'find-consumers and try the restarts' : step.do
    case 'record': {
      const claim = readClaim(step.secret)
      return claim
        ? `record that ${claim.helper} claims ${claim.name}`
        : `record ${describeRecord(step.secret)}`
    }
    case 'mint':
    case 'revoke':
    case 'prime':
      return `${step.do} ${step.account.name}`
    case 'deliver':
      return `deliver ${describeRecord(step.secret)} (${step.cause})`
    case 'restart':
      return `restart ${step.workloads.map(kubectlName).join(', ')} for ${step.id}`
    case 'render':
    case 'abandon':
      return `${step.do} ${describeRecord(step.secret)}`
    case 'finish':
      return [
        `finish ${describeRecord(step.secret)}`,
        ...step.spared.map(({ name }) => `sparing ${name}`),
      ].join(', ')
  }
}
