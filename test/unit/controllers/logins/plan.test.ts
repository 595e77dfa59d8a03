/** What the planner does in each state. Unless a row says otherwise, the Secret holds the password a1, and b is idle. */
import { describe, expect, test } from 'vitest'
import { type LoginAccount, outOfReach } from '../../../../controllers/logins/accounts.ts'
import type { Consumer, WorkloadPod } from '../../../../controllers/logins/consumers/consumers.ts'
import {
  LOGIN_LABEL,
  readClaim,
  readDelivery,
  readUserCredentials,
  withClaim,
} from '../../../../controllers/logins/secret/secret.ts'
import { REASONS } from '../../../../controllers/logins/status.ts'
import { encodeData, toTimestamp } from '../../../../src/core/text.ts'
import type { Secret } from '../../../../src/k8s/objects.ts'
import {
  claimed,
  consumer,
  entry,
  FAILED,
  foreignSecret,
  type Given,
  HOUR_MS,
  held,
  minted,
  NOW,
  PENDING,
  pair,
  planFor,
  ref,
  revoked,
  SECRET,
  SILENT,
  secretOf,
  statusOf,
  summarize,
  UNREADABLE,
  unused,
  withMetadata,
} from './planner.ts'

const NEW: Given = { secret: undefined, accounts: [unused('a'), unused('b')] }
const FIRST_MINT: Given = { secret: undefined, accounts: [minted('a1'), unused('b')], held: held('a1') }
const REQUESTED: Given = { spec: { rotation: { request: 1 } } }
const CLAIMED: Given = { ...REQUESTED, secret: claimed('b') }
const LOST: Given = { ...CLAIMED, accounts: [minted('a1'), minted('b1')] }
const HOLDING: Given = { ...LOST, held: held('b1') }
const ROLLING: Given = {
  secret: secretOf('b1', { revision: 2, isRolling: true, retiring: [ref('a1')] }),
  accounts: [minted('a1'), minted('b1')],
}
const ROLLED: Given = { ...ROLLING, consumers: [consumer('deployment', 'b1'), consumer('pod', 'b1')] }
const REVOKED: Given = { accounts: [revoked('a', 'jane'), unused('b')] }
const only = (...names: string[]) => ({ credentials: { namespace: 'db', names } })
const takes = (...keys: string[]) => ({ uses: { variables: [keys], files: [], fixedFiles: [] } })
const FIXED: Given = { consumers: [consumer('deployment', 'a1', takes('password'))] }
const ON_DELETE: Given = { consumers: [consumer('statefulset', 'a1', { restartBlocker: 'OnDelete' })] }
const REFUSING = consumer('deployment', 'a1', { restartRejection: '422: no' })
const ONE_REQUESTED: Given = { spec: { ...only('a'), ...REQUESTED.spec }, accounts: [minted('a1')] }
const OLD_POD = consumer('pod', 'a1', { controller: 'deployment/web' })
const NOT_STARTED = { hasStarted: false, isScheduled: true }
const RABBITMQ: Given = { accounts: [minted('a1'), unused('b', { format: 'rabbitmq-sha512' })] }
const FIRST_CLAIM = { namespace: 'db', name: 'a', helper: 'other' }
const CRASHED: Given = {
  secret: undefined,
  status: { observedGeneration: -1, claim: FIRST_CLAIM },
  accounts: [minted('a1'), unused('b')],
  quietMs: 3000,
}
const handedOver = (username: string) => ({
  ...foreignSecret({ labels: { [LOGIN_LABEL]: 'orders' } }),
  data: { username: encodeData(username) },
})
/** A hand-made password of a user with dualPassword, in this key of a Secret that was handed over. */
const byHandIn = (key: string): Given => ({
  secret: { ...handedOver('web'), data: { [key]: encodeData('by hand') } },
  accounts: [
    { ...unused('a'), username: 'web', origin: 'Migrated' },
    { ...unused('b'), username: 'web' },
  ],
  quietMs: 3000,
})
const IN_SET = { accountSet: 'orders' }
/** The operator has created the Secret of a again, and has found that its user can log in. */
const RECREATED = unused('a', { ...IN_SET, origin: 'Migrated' })
const ONE_RECREATED: Given = { spec: only('a'), accounts: [RECREATED] }
const seenTimes = (count: number) => ({
  sessionChecks: new Map([['db/a', new Set(['1', '2', '3'].slice(0, count))]]),
})
const withSessions = (count: number | undefined): Given => {
  const sessions =
    count === undefined ? undefined : { count, addresses: count ? ['10.0.0.7'] : [], checkedAt: '3' }
  return {
    ...ROLLED,
    ...seenTimes(3),
    accounts: [minted('a1', { ...IN_SET, sessions }), minted('b1', IN_SET)],
  }
}
const DSN = { secret: { data: { DSN: '{username}:{password}@tcp({host}:{port})/{dbname}' } } }
const ADDRESS = { address: 'postgresql://orders.db.svc/app' }
/** The Deployment has switched to the Secret, and has one pod from before that. */
const switching = (pod: Partial<WorkloadPod> = {}, more: Partial<Consumer> = {}): Given => ({
  ...ROLLING,
  secret: secretOf('b1', { retiring: [ref('a1')] }),
  consumers: [
    consumer('deployment', '', {
      podsWithoutSecret: [{ name: 'old', createdAt: NOW - 2 * HOUR_MS, ...pod }],
      ...more,
    }),
  ],
})
const UNREADY = { unreadySince: NOW }
const rollingOut = (kind: string, workload: Partial<Consumer>, ...pods: Partial<Consumer>[]): Given => ({
  ...ONE_REQUESTED,
  consumers: [
    consumer(kind, 'a1', { isRollingOut: true, hasNewPods: true, ...workload }),
    ...pods.map((pod) => consumer('pod', 'a1', { controller: `${kind}/web`, ...pod })),
  ],
})
const BROKEN_IMAGE = rollingOut('deployment', {}, {}, NOT_STARTED)
/** It mounts the Secret, so its partition does not block the rotation. */
const CANARY: Partial<Consumer> = {
  revision: '2',
  restartBlocker: 'partition',
  uses: { variables: [], files: ['*'], fixedFiles: [] },
}
const ADOPTED = { ...ADDRESS, accountSet: 'renamed' }
/** Account c of a deleted AccountSet had the user a. */
const afterRename = (...listed: LoginAccount[]): Given => ({
  secret: secretOf('b1', { ...ADDRESS, retiring: [ref('c1')] }),
  accounts: [
    revoked('c', 'helper', { ...ADDRESS, ...IN_SET, ...PENDING, username: 'a', isListed: false }),
    ...listed,
  ],
})
const byWorkloadRef = (id: string, more: Partial<Consumer> = {}): Given => ({
  ...ROLLING,
  consumers: [
    consumer('deployment', id, { restartBlocker: 'workloadRef', templateOf: ['rollout/web'], ...more }),
    consumer('rollout', '', { restartBlocker: 'oneReplica' }),
    consumer('pod', 'a1', { controller: 'rollout/web' }),
  ],
})
/** Takes the operations with their hours, newest first, such as "Revoke 11". */
const history = (...entries: string[]) => ({
  history: entries.map((text) => {
    const [operation = '', hour] = text.split(' ')
    return { ...entry(operation, 'helper'), at: `2030-01-10T${hour}:00:00Z` }
  }),
})
const RETIRED = revoked('a', 'helper', history('Revoke 11', 'Mint 09'))
/** An hour ago, the Login went from a1 to b1. Now the next rotation is due. */
const AGAIN: Given = {
  ...REQUESTED,
  secret: secretOf('b1', { revision: 2 }),
  accounts: [RETIRED, minted('b1')],
}
const ONE_AGAIN: Given = { ...ONE_REQUESTED, secret: secretOf('a1', { revision: 2 }) }
const running = (kind: string, id: string, more: Partial<Consumer>, ofPod: Partial<Consumer> = {}) => ({
  consumers: [consumer(kind, id, more), consumer('pod', id, { controller: `${kind}/web`, ...ofPod })],
})
const TOKEN = running('deployment', 'b1', takes('password'))
const cronJob = (succeededAt: number) => ({
  consumers: [consumer('cronjob', '', { ...takes('password'), succeededAt })],
})
const withCopy = (secret: Secret) => ({
  ...secret,
  data: { ...secret.data, URL: encodeData('x://b:password-b1@db') },
})
const LEAKED: Given = {
  ...ROLLING,
  ...REQUESTED,
  accounts: [revoked('a', 'helper', FAILED), revoked('b', 'jane')],
}
const BLOCKED_MINT: Given = {
  secret: withClaim(ROLLING.secret as Secret, {
    namespace: 'db',
    name: 'a',
    helper: 'me',
    answers: { revocations: [ref('a0'), ref('b0')], request: '1', previousRequest: '' },
  }),
  accounts: [minted('a2', FAILED), revoked('b', 'jane')],
}
const CLAIMS_A = 'record that me claims a'
const CLAIMS_B = 'record that me claims b'

/** The situation, what the planner sees, its step, and a part of its message. */
type Row = readonly [string, Given, string, string?]

const KAFKA_USER = {
  apiVersion: 'kafka.strimzi.io/v1',
  kind: 'KafkaUser',
  name: 'orders',
  uid: '1',
  controller: false,
}

// biome-ignore format: one row on each line
const TABLE: Readonly<Record<string, readonly Row[]>> = {
  'a Secret that the Login controller must not write': [
    ['it has no label', { secret: foreignSecret() }, 'SecretUnusable', `secret orders ${LOGIN_LABEL}=orders`],
    ['another Login has it', { secret: withMetadata({ labels: { [LOGIN_LABEL]: 'x' } }) }, 'SecretUnusable', 'the Login x'],
    ['a controller has it', { secret: withMetadata({ annotations: {}, ownerReferences: [{ controller: true, kind: 'Cluster', name: 'x' }] }) }, 'SecretUnusable', 'Cluster x'],
    ['it has an owner that is not its controller', { secret: foreignSecret({ ownerReferences: [KAFKA_USER] }) }, 'SecretUnusable', 'belongs to KafkaUser orders'],
    ['another Login has it, and so does an owner', { secret: withMetadata({ labels: { [LOGIN_LABEL]: 'x' }, ownerReferences: [{ ...KAFKA_USER, controller: true }] }) }, 'SecretUnusable', 'belongs to KafkaUser orders'],
    ['it is being deleted', { secret: withMetadata({ deletionTimestamp: new Date(NOW) }) }, 'SecretUnusable', 'finalizers'],
    ['it is immutable', { secret: { ...SECRET, immutable: true } }, 'SecretUnusable', 'immutable'],
    ['it has another type', { spec: { secret: { type: 'kubernetes.io/basic-auth' } } }, 'SecretUnusable', 'the type Opaque'],
  ],
  'the first delivery': [
    ['an account is missing', { ...NEW, accounts: [unused('a')] }, 'WaitingForAccount', 'db/b'],
    ['an account does not consent', { ...NEW, accounts: [unused('a'), unused('b', { consents: false })] }, 'WaitingForAccount', 'db/b'],
    ['nothing has happened yet', NEW, 'mint a'],
    ['a Secret that was handed over uses a', { secret: handedOver('a'), accounts: [minted('a1'), minted('b1')], quietMs: 3000 }, CLAIMS_B],
    ['it uses a, whose password only the engine knows', { ...NEW, secret: handedOver('a') }, CLAIMS_B],
    ['it has a manually set password of the one user', byHandIn('password'), CLAIMS_B],
    ['it has that in a key that the Login does not write', byHandIn('DB_PASS'), 'RotationBlocked', 'spec.secret.data'],
    ['it has that in a key with a template', { ...byHandIn('DB_PASS'), spec: { secret: { data: { DB_PASS: '{password}' } } } }, CLAIMS_B],
    ['it has that, and the checks are off', { ...byHandIn('DB_PASS'), spec: { rotation: { skipChecks: true } } }, CLAIMS_B],
    ['it has that, and nothing reads it', { ...byHandIn('password'), consumers: [] }, 'RotationBlocked', 'No pod or workload'],
    ['it uses b, and the username is fixed', { ...NEW, ...FIXED, secret: handedOver('b') }, CLAIMS_B],
    ['the consumers are unknown', { ...NEW, consumers: 'unknown' }, 'find-consumers'],
    ['the Login controller crashed after it minted a', CRASHED, 'mint a'],
    ['another Login controller has just claimed a', { ...CRASHED, ...NEW, quietMs: 0 }, 'WaitingForHelper for 3 s'],
    ['another Login controller may be creating the Secret', { ...CRASHED, status: { observedGeneration: -1, claim: FIRST_CLAIM, delivering: [ref('a1')] } }, 'WaitingForHelper for 12 s'],
    ['a pod has started since, so a may be in use', { ...CRASHED, consumers: [OLD_POD] }, 'mint b'],
    ['somebody else minted a', { secret: undefined }, 'mint b'],
    ['somebody else minted a, and the username is fixed', { ...FIXED, secret: undefined, quietMs: 3000 }, 'mint a'],
    ['the engine has the password', { ...FIRST_MINT, consumers: 'unknown' }, 'find-consumers'],
    ['the pods are waiting for the Secret', { ...FIRST_MINT, consumers: [consumer('pod', '', { hasStarted: false })] }, 'deliver a1 (first)'],
    ['a pod is running already', { ...FIRST_MINT, consumers: [consumer('pod', '', { hasStarted: true })] }, 'deliver a1, rolling (first)'],
  ],
  'nothing is due': [
    ['the password works', {}, 'Delivered', 'holds the password of db/a'],
    ['no engine reports', { accounts: [minted('a1', SILENT), unused('b')] }, 'Delivered', 'no engine has confirmed it'],
    ['the engine now rejects the password', { accounts: [minted('a1', FAILED), unused('b')] }, 'EngineRefuses', 'no such role'],
    ['the idle account is gone', { accounts: [minted('a1')] }, 'WaitingForAccount'],
    ['the next rotation is at midnight', { spec: { rotation: { schedule: '@daily' } } }, 'Delivered for 43200 s'],
    ['the schedule is suspended', { spec: { rotation: { schedule: '* * * * *', suspend: true } } }, 'Delivered'],
    ['the schedule never fires', { spec: { rotation: { schedule: '0 0 31 2 *' } } }, 'Invalid', 'never fires'],
    ['the data was edited', { spec: { secret: { data: { URL: '{password}' } } } }, 'render a1'],
    ['a webhook undoes that edit', { spec: { secret: { data: { URL: '{password}' } } }, hasRendered: true }, 'Delivered'],
    ['somebody forced a mint of the idle account', { accounts: [minted('a1'), minted('b1')] }, 'record a1, rolling, retiring b1'],
    ['a backup has replaced the delivery of c1, and c has left the spec', { status: statusOf('a1', 1, { delivering: [ref('c1')] }), accounts: [minted('a1'), unused('b'), minted('c1', { isListed: false })] }, 'record a1, rolling, retiring c1'],
    ['the username is fixed', FIXED, 'Delivered'],
    ['the request has disappeared', { secret: secretOf('a1', { request: '1' }) }, 'record a1'],
    ['an account outside the spec has a password', { accounts: [minted('a1'), unused('b'), minted('c1', { isListed: false })] }, 'Delivered'],
  ],
  'a rotation begins': [
    ['the request has changed', REQUESTED, CLAIMS_B],
    ['the request has changed, and the schedule is invalid', { spec: { rotation: { request: 1, schedule: '0 0 31 2 *' } } }, CLAIMS_B],
    ['the scheduled time is now', { spec: { rotation: { schedule: '0 12 * * *' } } }, CLAIMS_B],
    ['there is only one account', { spec: { ...only('a'), ...REQUESTED.spec }, accounts: [minted('a1')] }, CLAIMS_A],
    ['this Login controller has the claim', CLAIMED, 'mint b'],
    ['the request was taken back after the claim', { secret: claimed('b') }, 'mint b'],
    ['another Login controller has the claim', { ...REQUESTED, secret: claimed('b', 'other'), quietMs: 1000 }, 'WaitingForHelper for 2 s'],
    ['that Login controller makes no progress', { ...REQUESTED, secret: claimed('b', 'other'), quietMs: 3000 }, CLAIMS_B],
    ['there were too many mints', { ...CLAIMED, mayMintAt: NOW + 8000 }, 'BackingOff for 8 s', 'db/b'],
  ],
  'a rotation is due, and might lock the application out': [
    ['the consumers are unknown', { ...REQUESTED, consumers: 'unknown' }, 'find-consumers and try the restarts'],
    ['the username is fixed', { ...REQUESTED, ...FIXED }, 'RotationBlocked', 'use one account'],
    ['the schedule asked for it', { ...FIXED, spec: { rotation: { schedule: '@hourly' } } }, 'RotationBlocked'],
    ['the chart arrived after the claim', { ...CLAIMED, ...FIXED }, 'RotationBlocked'],
    ['the checks are off', { ...FIXED, spec: { rotation: { request: 1, skipChecks: true } } }, CLAIMS_B],
    ['the username is fixed, and one account is left', { ...FIXED, ...ONE_REQUESTED }, CLAIMS_A],
    ['the username is fixed, and the Login moves to two other accounts', { ...FIXED, spec: only('b', 'c'), accounts: [minted('a1', { isListed: false }), unused('b'), unused('c')] }, 'RotationBlocked'],
    ['the username is fixed, and both accounts have it', { ...REQUESTED, ...FIXED, accounts: [minted('a1'), unused('b', { username: 'a' })] }, CLAIMS_B],
    ['the username is fixed, and the Login moves to two accounts that have it', { ...FIXED, spec: only('b', 'c'), accounts: [minted('a1', { isListed: false }), unused('b', { username: 'a' }), unused('c', { username: 'a' })] }, CLAIMS_B],
    ['nothing reads the Secret', { ...REQUESTED, consumers: [] }, CLAIMS_B],
    ['nothing replaces the pods, with two accounts', { ...REQUESTED, ...ON_DELETE }, CLAIMS_B],
    ['nothing replaces the pods, with one account', { ...ONE_REQUESTED, ...ON_DELETE }, 'RotationBlocked', 'OnDelete'],
    ['the restart is rejected, with one account', { ...ONE_REQUESTED, consumers: [REFUSING] }, 'RotationBlocked', '422: no'],
    ['nothing replaces the pods, and the Login moves to another account', { ...ON_DELETE, spec: only('b'), accounts: [minted('a1', { isListed: false }), unused('b')] }, CLAIMS_B],
    ['the application reads a copy under another key', { ...REQUESTED, secret: { ...SECRET, data: { ...SECRET.data, URL: encodeData('x://a:password-a1@db') } }, consumers: [consumer('deployment', 'a1', takes('URL'))] }, 'RotationBlocked', 'the key URL'],
  ],
  'a workload with an obstacle has come through the last rotation': [
    ['it takes no username', { ...AGAIN, ...TOKEN }, CLAIMS_A],
    ['the Login controller has minted, and then crashed', { ...AGAIN, ...TOKEN, accounts: [minted('a2', history('Mint 12', 'Revoke 11', 'Mint 09')), minted('b1')], quietMs: 3000, secret: withClaim(secretOf('b1', { revision: 2 }), { namespace: 'db', name: 'a', helper: 'me' }) }, 'mint a'],
    ['it has OnDelete, with one account', { ...ONE_AGAIN, ...running('statefulset', 'a1', { restartBlocker: 'OnDelete' }) }, CLAIMS_A],
    ['something keeps its copy of the password up to date', { ...AGAIN, secret: withCopy(secretOf('b1', { revision: 2 })), ...running('deployment', 'b1', takes('URL')) }, CLAIMS_A],
    ['restarts are off', { ...AGAIN, spec: { ...REQUESTED.spec, restart: false }, ...running('deployment', '', takes('password')) }, CLAIMS_A],
    ['it has another controller', { ...AGAIN, consumers: [consumer('pod', '', { ...takes('password'), controller: 'cloneset/web' })] }, CLAIMS_A],
    ['it is a CronJob that has succeeded since', { ...AGAIN, ...cronJob(NOW) }, CLAIMS_A],
    ['but the CronJob has not succeeded since', { ...AGAIN, ...cronJob(NOW - 2 * HOUR_MS) }, 'RotationBlocked'],
    ['but it is not ready', { ...AGAIN, ...running('deployment', 'b1', takes('password'), { unreadySince: NOW }) }, 'RotationBlocked'],
    ['but another workload has not', { ...AGAIN, consumers: [...TOKEN.consumers, consumer('statefulset', '', takes('password')), consumer('pod', '', { controller: 'statefulset/web' })] }, 'RotationBlocked', 'statefulset/web'],
    ['but restarts are off, and it is newer', { ...AGAIN, spec: { ...REQUESTED.spec, restart: false }, ...running('deployment', '', { ...takes('password'), createdAt: NOW }) }, 'RotationBlocked'],
    ['but that was the first delivery', { ...ONE_REQUESTED, ...running('statefulset', 'a1', { restartBlocker: 'OnDelete' }) }, 'RotationBlocked'],
    ['but the Login had one account then', { ...AGAIN, ...TOKEN, accounts: [unused('a'), minted('b1')] }, 'RotationBlocked'],
    ['but the other account was revoked long before', { ...AGAIN, ...TOKEN, accounts: [revoked('a', 'helper', history('Revoke 10', 'Mint 09')), minted('b1')] }, 'RotationBlocked'],
    ['but that was the way back from a stuck rotation', { ...AGAIN, ...TOKEN, accounts: [RETIRED, minted('b1', history('Mint 11', 'Mint 08'))] }, 'RotationBlocked'],
    ['but it is paused now', { ...ONE_AGAIN, ...running('deployment', 'a1', { restartBlocker: 'paused' }) }, 'RotationBlocked', 'paused'],
    ['but its rollout has failed since', { ...ONE_AGAIN, ...running('deployment', 'a1', { hasFailedRollout: true }) }, 'RotationBlocked', 'deadline'],
  ],
  'the new account leaves the spec': [
    ['before the delivery', { ...ONE_REQUESTED, secret: claimed('b') }, 'abandon a1'],
    ['another takes its place', { spec: only('a', 'c'), secret: claimed('b'), accounts: [minted('a1'), unused('c')] }, 'record that me claims c'],
    ['the schedule had asked for the abandoned rotation', { spec: { ...only('a'), rotation: { schedule: '@hourly' } }, secret: secretOf('a1', { abandonedAt: toTimestamp(NOW) }) }, 'Delivered for 3600 s'],
    ['after the delivery, while an old pod is left', { ...ROLLING, spec: only('a'), accounts: [minted('a1'), minted('b1', { isListed: false })], consumers: [OLD_POD] }, CLAIMS_A],
    ['a has its new password', { ...ROLLING, spec: only('a'), accounts: [minted('a2'), minted('b1', { isListed: false })], held: held('a2') }, 'deliver a2, rolling, retiring b1 (accounts)'],
  ],
  'the idle account has never had a value': [
    ['PostgreSQL does not need one', { accounts: [minted('a1'), unused('b', { format: 'scram-sha-256' })] }, 'Delivered'],
    ['its file needs one', { accounts: [minted('a1'), unused('b', { inFile: true })] }, 'prime b'],
    ['its file needs one before the first delivery', { ...FIRST_MINT, accounts: [minted('a1', SILENT), unused('b', { inFile: true })] }, 'prime b'],
    ['RabbitMQ needs one', RABBITMQ, 'prime b'],
    ['RabbitMQ has one from elsewhere', { accounts: [minted('a1'), unused('b', { format: 'rabbitmq-sha512', origin: 'Migrated' })] }, 'Delivered'],
    ['the application still reads another Secret', { ...RABBITMQ, consumers: [] }, 'Delivered'],
    ['it is moving to this one', { ...RABBITMQ, consumers: [consumer('deployment', 'a1', { isRollingOut: true })] }, 'Delivered'],
    ['pods from before the first delivery are left', { ...RABBITMQ, secret: secretOf('a1', { isRolling: true }), consumers: [consumer('pod', '')] }, 'WaitingForPods'],
    ['they may still be rereading the Secret', { ...RABBITMQ, spec: { restart: false, overlapSeconds: 7200 } }, 'Delivered'],
  ],
  'a password is minted and not delivered': [
    ['the standbys need longer', { ...HOLDING, spec: { ...REQUESTED.spec, standbyLagSeconds: 30 }, quietMs: 10_000 }, 'WaitingForEngine for 20 s', 'spec.standbyLagSeconds'],
    ['the engine rejects the password, and a1 still works', { ...HOLDING, accounts: [minted('a1'), minted('b1', FAILED)] }, 'EngineRefuses', 'remove b from spec.credentials.names'],
    ['the engine is pending', { ...HOLDING, accounts: [minted('a1'), minted('b1', PENDING)] }, 'WaitingForEngine', 'not yet'],
    ['the report is unreadable', { ...HOLDING, accounts: [minted('a1'), minted('b1', UNREADABLE)], quietMs: HOUR_MS }, 'WaitingForEngine'],
    ['the engine rejects the password', { ...HOLDING, accounts: [minted('a1'), minted('b1', FAILED)] }, 'EngineRefuses', 'no such role'],
    ['the engine reports only on a', { ...HOLDING, accounts: [minted('a1'), minted('b1', SILENT)] }, 'EngineRefuses', 'has the user "b"'],
    ['the engine never reports', { ...HOLDING, accounts: [minted('a1', SILENT), minted('b1', SILENT)], quietMs: 4000 }, 'WaitingForEngine for 6 s'],
    ['it has had time to settle', { ...HOLDING, accounts: [minted('a1', SILENT), minted('b1', SILENT)], quietMs: 10_000 }, 'deliver b1, rolling, retiring a1 (request)'],
    ['the engine has applied it', HOLDING, 'deliver b1, rolling, retiring a1 (request)'],
    ['it has replaced the only password', { ...ONE_REQUESTED, accounts: [minted('a2')], held: { ...held('a2'), cause: 'request' } }, 'deliver a2, rolling (request)'],
    ['the schedule asked for it', { ...HOLDING, spec: { rotation: { schedule: '@hourly' } } }, 'deliver b1, rolling, retiring a1 (schedule)'],
    ['the Login moves to a silent engine', { ...HOLDING, spec: only('b'), accounts: [minted('b1', SILENT), minted('a1', { isListed: false })] }, 'EngineRefuses', 'set spec.settleSeconds'],
    ['it moves there with settleSeconds', { ...HOLDING, spec: { ...only('b'), settleSeconds: 0 }, accounts: [minted('b1', SILENT), minted('a1', { isListed: false })] }, 'deliver b1, rolling, retiring a1 (accounts)'],
    ['another Login controller may hold it', LOST, 'WaitingForHelper for 3 s', 'may deliver'],
    ['nobody holds it, and the engine is pending', { ...LOST, accounts: [minted('a1'), minted('b1', PENDING)], quietMs: HOUR_MS }, 'WaitingForEngine'],
    ['nobody delivers it', { ...LOST, quietMs: 3000 }, 'mint b'],
  ],
  'the account Secret of a was deleted': [
    ['b is idle', { accounts: [RECREATED, unused('b')], secret: claimed('b') }, 'mint b'],
    ['the operator has not checked the user', { accounts: [{ ...RECREATED, ...PENDING }, unused('b')] }, 'WaitingForEngine'],
    ['a is the only account', ONE_RECREATED, 'RotationBlocked', 'mintonce rotate orders -n shop'],
    ['the username is fixed', { ...FIXED, accounts: [RECREATED, unused('b')] }, 'RotationBlocked', 'still has a password'],
    ['a rotation is requested', { ...ONE_RECREATED, spec: { ...only('a'), ...REQUESTED.spec }, secret: claimed('a') }, 'mint a'],
    ['a rotation is due', { ...ONE_RECREATED, spec: { ...only('a'), rotation: { schedule: '@hourly' } }, secret: claimed('a') }, 'mint a'],
    ['the user has no password', { ...ONE_RECREATED, accounts: [unused('a', IN_SET)], secret: claimed('a') }, 'mint a'],
  ],
  'the pods move to b1': [
    ['the consumers are unknown', { ...ROLLING, consumers: 'unknown' }, 'find-consumers'],
    ['a workload has the old password', { ...ROLLING, consumers: [consumer('deployment', 'a1'), consumer('daemonset', 'b1'), consumer('pod', 'a1')] }, 'restart deployment/web for b1'],
    ['an old pod is left', { ...ROLLING, consumers: [consumer('pod', 'a1')] }, 'WaitingForPods', 'pod/web'],
    ['another rotation is requested meanwhile', { ...ROLLING, ...REQUESTED, consumers: [consumer('pod', 'a1')] }, 'WaitingForPods'],
    ['a bare pod started after the delivery', { ...ROLLING, consumers: [consumer('pod', '', { createdAt: NOW })] }, 'revoke a'],
    ['a rollout is under way', { ...ROLLING, consumers: [consumer('deployment', 'b1'), OLD_POD] }, 'WaitingForPods', 'fix the workload or roll it back'],
    ['the rollout has failed', { ...ROLLING, consumers: [consumer('deployment', 'b1', { hasFailedRollout: true }), OLD_POD] }, 'WaitingForPods', 'has exceeded its progress deadline'],
    ['the old account has left the spec', { ...ROLLING, spec: only('b'), accounts: [minted('a1', { isListed: false }), minted('b1')], consumers: [consumer('deployment', 'b1'), OLD_POD] }, 'WaitingForPods', 'do not delete the old ones'],
    ['the restart is rejected', { ...ROLLING, consumers: [REFUSING, OLD_POD] }, 'WaitingForPods', 'rollout restart deployment/web'],
    ['a person has restarted that workload', { ...ROLLING, consumers: [REFUSING] }, 'revoke a'],
    ['Knative would undo a restart', { ...ROLLING, consumers: [consumer('deployment', 'a1', { restartBlocker: 'Knative' }), OLD_POD] }, 'WaitingForPods', 'delete pod/web'],
    ['a CronJob reads the Secret', { ...ROLLING, consumers: [consumer('cronjob', '')] }, 'revoke a'],
    ['a pod has no node', { ...ROLLING, consumers: [consumer('pod', '', { hasStarted: false })] }, 'revoke a'],
    ['a pod cannot pull its image', { ...ROLLING, consumers: [consumer('pod', '', NOT_STARTED)] }, 'revoke a'],
    ['the kubelet may be about to report its start', { ...ROLLING, now: NOW - HOUR_MS + 5000, consumers: [consumer('pod', '', NOT_STARTED)] }, 'WaitingForPods'],
    ['its volume has the old password already', { ...ROLLING, consumers: [consumer('pod', '', { ...NOT_STARTED, uses: { variables: [], files: ['*'], fixedFiles: [] } })] }, 'WaitingForPods'],
    ['restarts are off', { ...ROLLING, spec: { restart: false, overlapSeconds: 3600 } }, 'Overlapping for 1 s'],
    ['the overlap is over', { ...ROLLING, spec: { restart: false } }, 'revoke a'],
    ['there is nothing to overlap with', { secret: secretOf('a1', { isRolling: true }), spec: { restart: false, overlapSeconds: 7200 } }, 'finish a1'],
  ],
  'a workload switches from another Secret': [
    ['the consumers are unknown', { ...switching(), consumers: 'unknown' }, 'find-consumers'],
    ['a pod from before the delivery is left', switching(), 'WaitingForPods', 'old. They do not read Secret orders'],
    ['that pod was replaced from the earlier template', switching({ createdAt: NOW }, { isRollingOut: true }), 'WaitingForPods'],
    ['its replacement is terminating', switching({ createdAt: NOW, isTerminating: true }), 'WaitingForPods'],
    ['a new pod lacks the Secret after the rollout', switching({ createdAt: NOW }), 'revoke a'],
    ['restarts are off, and the overlap is over', { ...switching(), spec: { restart: false } }, 'WaitingForPods'],
    ['a person has revoked the old password', { ...switching(), accounts: [revoked('a', 'jane'), minted('b1')] }, 'finish b1'],
  ],
  'the only account is due during a rollout': [
    ['a new pod cannot start', BROKEN_IMAGE, 'WaitingForRollout', 'deployment/web'],
    ['the rotation is scheduled', { ...BROKEN_IMAGE, spec: { ...only('a'), rotation: { schedule: '@hourly' } } }, 'WaitingForRollout'],
    ['no new pod exists yet', rollingOut('deployment', { hasNewPods: false }, {}), 'WaitingForRollout'],
    ['no old pod is ready', rollingOut('deployment', {}, UNREADY, UNREADY), CLAIMS_A],
    ['the last ready pod is terminating', rollingOut('deployment', {}, { isTerminating: true }, UNREADY), CLAIMS_A],
    ['the rollout is complete, but a pod is unready', rollingOut('deployment', { isRollingOut: false }, {}, UNREADY), CLAIMS_A],
    ['a paused canary is unready', rollingOut('statefulset', CANARY, { revision: '1' }, { revision: '2', ...UNREADY }), 'WaitingForRollout'],
    ['a paused canary is ready, unlike one old pod', rollingOut('statefulset', CANARY, { revision: '1' }, { revision: '1', ...UNREADY }, { revision: '2' }), CLAIMS_A],
    ['a partition holds back every pod', rollingOut('statefulset', { ...CANARY, hasNewPods: false }, { revision: '1' }), CLAIMS_A],
    ['the workload is an Argo Rollout', rollingOut('rollout', {}, {}, UNREADY), CLAIMS_A],
    ['the password was revoked after a leak', { ...BROKEN_IMAGE, accounts: [revoked('a', 'jane')] }, CLAIMS_A],
    ['the password was replaced', { ...BROKEN_IMAGE, accounts: [minted('a2')], quietMs: 3000 }, CLAIMS_A],
    ['the engine rejects the password', { ...BROKEN_IMAGE, accounts: [minted('a1', FAILED)] }, CLAIMS_A],
    ['the checks are skipped', { ...BROKEN_IMAGE, spec: { ...only('a'), rotation: { request: 1, skipChecks: true } } }, CLAIMS_A],
    ['restarts are off', { ...BROKEN_IMAGE, spec: { ...ONE_REQUESTED.spec, restart: false } }, CLAIMS_A],
    ['a second account is added', { ...BROKEN_IMAGE, ...REQUESTED, accounts: [minted('a1'), unused('b')] }, CLAIMS_B],
  ],
  'the AccountSet of the old account no longer reports': [
    ['its successor has locked the user', afterRename(revoked('a', 'helper', ADOPTED), minted('b1', ADOPTED)), 'finish b1'],
    ['its successor has replaced the password', { ...afterRename(minted('b1', { ...ADOPTED, username: 'a' })), spec: only('b') }, 'finish b1'],
    ['its successor has not applied the revocation', afterRename(revoked('a', 'helper', { ...ADOPTED, ...PENDING }), minted('b1', ADOPTED)), 'WaitingForEngine'],
    ['the user keeps it as a second password', afterRename(unused('a', { ...ADOPTED, origin: 'Migrated' }), minted('b1', { ...ADOPTED, username: 'a' })), 'WaitingForEngine'],
    ['the same username is on another server', afterRename(revoked('a', 'helper', { ...ADOPTED, address: 'postgresql://other/app' }), minted('b1', ADOPTED)), 'WaitingForEngine', 'kubectl -n db delete secret c.account'],
    ['nothing has adopted the user', { ...afterRename(minted('b1', ADOPTED)), spec: only('b') }, 'WaitingForEngine', 'kubectl -n db delete secret c.account'],
    ['its account Secret is deleted as advised', afterRename(minted('b1', ADOPTED), outOfReach(ref('c1'))), 'finish b1, sparing c'],
  ],
  'a Rollout with workloadRef has one replica': [
    ['its template has the old password', byWorkloadRef('a1'), 'restart deployment/web for b1'],
    ['its update has started', byWorkloadRef('b1'), 'WaitingForPods', 'If it pauses, promote it'],
    ['the annotation was removed', byWorkloadRef('a1', { restartBlocker: 'undone' }), 'WaitingForPods', '--replicas=2'],
    ['the annotation is rejected', byWorkloadRef('a1', { restartRejection: '422' }), 'WaitingForPods', '--replicas=2'],
    ['the Login has one account', { ...byWorkloadRef('a1'), spec: only('b') }, 'WaitingForPods', '--replicas=2'],
  ],
  'no pod holds a1 any more': [
    ['a1 still works', ROLLED, 'revoke a'],
    ['the engine no longer confirms b1', { ...ROLLED, accounts: [minted('a1'), minted('b1', PENDING)] }, 'WaitingForEngine', 'db/b'],
    ['the engine has yet to apply the revocation', { ...ROLLED, accounts: [revoked('a', 'helper', PENDING), minted('b1')] }, 'WaitingForEngine', 'db/a'],
    ['the engine has applied the revocation', { ...ROLLED, accounts: [revoked('a', 'helper'), minted('b1')] }, 'finish b1'],
    ['b no longer consents', { ...ROLLED, accounts: [minted('a1'), { ...outOfReach(ref('b1')), isListed: true }] }, 'WaitingForAccount'],
    ['a has a newer password', { ...ROLLED, accounts: [minted('a2'), minted('b1')] }, 'finish b1'],
    ['a no longer consents', { ...ROLLED, accounts: [minted('a1', { consents: false }), minted('b1')] }, 'WaitingForAccount'],
    ['a has left the spec, and is out of reach', { ...ROLLED, spec: only('b'), accounts: [minted('b1'), outOfReach(ref('a1'))] }, 'finish b1, sparing a'],
  ],
  'the accounts belong to an AccountSet': [
    ['it has not looked at a new user yet', { ...NEW, accounts: [unused('a'), unused('b', PENDING)] }, 'WaitingForEngine', 'db/b'],
    ['it has adopted a', { ...NEW, accounts: [unused('a', { origin: 'Migrated' }), unused('b')] }, 'mint b'],
    ['the account has got an address', { accounts: [minted('a1', ADDRESS), unused('b')] }, 'render a1'],
    ['the address cannot be read', { secret: secretOf('a1', ADDRESS), accounts: [{ ...outOfReach(ref('a1')), isListed: true }, unused('b')] }, 'WaitingForAccount'],
    ['the application takes the password and the URI', { ...REQUESTED, secret: secretOf('a1', ADDRESS), accounts: [minted('a1', ADDRESS), unused('b')], consumers: [consumer('deployment', 'a1', takes('password', 'uri'))] }, CLAIMS_B],
    ['a client still uses a1', withSessions(2), 'WaitingForSessions', 'from 10.0.0.7'],
    ['the database does not answer', withSessions(undefined), 'WaitingForSessions', 'kubectl revoke -n db a'],
    ['the look may be older than the end of the last pod', { ...withSessions(0), ...seenTimes(2) }, 'WaitingForSessions'],
    ['a later look has found no session', withSessions(0), 'revoke a'],
    ['both passwords are of one user', { ...ROLLED, accounts: [minted('a1', { ...IN_SET, username: 'b' }), minted('b1', IN_SET)] }, 'revoke a'],
    ['a person has revoked a', { ...ROLLED, accounts: [revoked('a', 'jane', IN_SET), minted('b1', IN_SET)] }, 'finish b1'],
    ['the Login is leaving the AccountSet', { ...ROLLED, accounts: [minted('a1', IN_SET), minted('b1')] }, 'revoke a'],
  ],
  'the data uses a part of the address': [
    ['the accounts have none before the first mint', { ...NEW, spec: DSN }, 'WaitingForAccount', 'uses {host}, but Credential db/a has no address'],
    ['the idle account has no database', { ...NEW, spec: DSN, accounts: [unused('a', ADDRESS), unused('b', { address: 'mysql://db' })] }, 'WaitingForAccount', 'uses {dbname}, but Credential db/b has an address without a database'],
    ['both have one', { ...NEW, spec: DSN, accounts: [unused('a', ADDRESS), unused('b', ADDRESS)] }, 'mint a'],
    ['it is gone after the mint', { ...HOLDING, spec: DSN, hasRendered: true }, 'WaitingForAccount'],
    ['it is missing after an edit', { spec: DSN, hasRendered: true }, 'WaitingForAccount'],
    ['that does not block a revocation', { ...ROLLED, spec: DSN, hasRendered: true }, 'revoke a'],
  ],
  'the Secret has no working password': [
    ['it was deleted', { secret: undefined, status: statusOf('a1', 1) }, 'mint b'],
    ['it was deleted, and b1 is ready', { ...HOLDING, secret: undefined, status: statusOf('a1', 1) }, 'deliver b1, rolling, retiring a1 (repair)'],
    ['it comes from a backup', { status: statusOf('b1', 2), accounts: [revoked('a', 'helper'), minted('b1')] }, CLAIMS_A],
    ['the status comes from that backup too', { status: statusOf('a1', 1), accounts: [revoked('a', 'helper'), minted('b1')] }, CLAIMS_A],
    ['it was deleted, and the username is fixed', { ...FIXED, secret: undefined, status: statusOf('a1', 1) }, 'mint a'],
    ['it comes from a backup whose password still works', { status: statusOf('b1', 2, { retiring: [ref('a1')] }), accounts: [minted('a1'), minted('b1')] }, CLAIMS_B],
    ['only the status knows of c1, and c has left the spec', { ...HOLDING, secret: undefined, status: statusOf('a1', 1, { delivering: [ref('c1')] }), accounts: [minted('a1'), minted('b1'), minted('c1', { isListed: false })] }, 'deliver b1, rolling, retiring a1, retiring c1 (repair)'],
    ['its password was edited', { secret: { ...SECRET, data: { ...SECRET.data, password: encodeData('x') } } }, CLAIMS_B],
    ['somebody forced a mint of the active account', { accounts: [minted('a2'), unused('b')] }, CLAIMS_B],
  ],
  'b1 has leaked, and the engine fails to unlock a': [
    ['b can be unlocked', LEAKED, CLAIMS_B],
    ['its revocation is still pending', { ...LEAKED, accounts: [revoked('a', 'helper', FAILED), revoked('b', 'jane', PENDING)] }, CLAIMS_B],
    ['a was minted before the rejection was reported', { ...LEAKED, ...BLOCKED_MINT }, CLAIMS_B],
    ['this Login controller holds that password', { ...LEAKED, ...BLOCKED_MINT, held: held('a2') }, CLAIMS_B],
    ['it holds that password, and the username is fixed', { ...REVOKED, ...REQUESTED, ...FIXED, secret: claimed('a'), accounts: [minted('a2', FAILED), unused('b')], held: held('a2') }, 'EngineRefuses'],
    ['b has its new password', { ...LEAKED, accounts: [revoked('a', 'helper', FAILED), minted('b2')], held: held('b2') }, 'deliver b2, rolling (repair)'],
    ['b is rejected too', { ...LEAKED, ...BLOCKED_MINT, accounts: [minted('a2', FAILED), revoked('b', 'jane', FAILED)], held: held('a2') }, 'EngineRefuses', 'db/a'],
    ['nothing is rejected after all', { ...LEAKED, accounts: [revoked('a', 'helper'), revoked('b', 'jane')] }, CLAIMS_A],
    ['nothing has leaked, so b1 stays', { ...AGAIN, accounts: [revoked('a', 'helper', FAILED), minted('b1')] }, CLAIMS_A],
  ],
  'an administrator has revoked the active account': [
    ['nothing else has changed', REVOKED, 'Revoked', 'jane revoked db/a'],
    ['the schedule is due', { ...REVOKED, spec: { rotation: { schedule: '@hourly' } } }, 'Revoked'],
    ['the Secret was deleted too', { ...REVOKED, secret: undefined, status: statusOf('a1', 1) }, 'Revoked'],
    ['the other account has a password', { accounts: [revoked('a', 'jane'), minted('b1')] }, 'Revoked', 'db/b still has a password'],
    ["the revocation used the Login controller's identity during a rotation", { secret: claimed('b'), accounts: [revoked('a', 'helper'), minted('b1')] }, 'Revoked'],
    ["the revocation used the Login controller's identity while a1 was retiring", { ...ROLLING, accounts: [minted('a1'), revoked('b', 'helper')] }, 'Revoked'],
    ['the request changed before the revocation', { ...REVOKED, ...REQUESTED, status: statusOf('a1', 1, { observedRequest: '1' }) }, 'Revoked'],
    ['the request has disappeared', { ...REVOKED, status: statusOf('a1', 1, { observedRequest: '1' }) }, 'Revoked'],
    ['the Login was created again, without its request', { ...REVOKED, secret: secretOf('a1', { request: '1' }) }, 'Revoked'],
    ['the request changed after the revocation', { ...REVOKED, ...REQUESTED, status: statusOf('a1', 1) }, CLAIMS_B],
  ],
}

describe.each(Object.entries(TABLE))('%s', (_title, rows) => {
  test.for(rows)('%s', ([, given, expected, message]) => {
    const step = planFor(given)
    expect(summarize(step)).toBe(expected)
    if (message) expect(step).toMatchObject({ state: { message: expect.stringContaining(message) } })
  })
})

test('the table has every step, and every reason except CallFailed, which only a reconciliation produces', () => {
  const steps = [
    'find-consumers',
    'record',
    'render',
    'mint',
    'deliver',
    'restart',
    'revoke',
    'finish',
    'abandon',
    'prime',
  ]
  const rows = Object.values(TABLE).flat()
  const covered = new Set(['CallFailed', ...rows.map(([, , expected]) => expected.split(' ')[0])])
  expect(covered).toEqual(new Set([...steps, ...Object.keys(REASONS)]))
})

test('a delivery writes the password, the next revision and the request, and drops the claim', () => {
  const { secret } = planFor(HOLDING) as { secret: Secret }
  expect(readUserCredentials(secret)).toEqual(pair('b1'))
  expect(readDelivery(secret)).toMatchObject({ revision: 2, request: '1', at: toTimestamp(NOW) })
  expect(readClaim(secret)).toBeUndefined()
})

test('an abandoned rotation marks its request as handled, and drops the claim', () => {
  const { secret } = planFor({ ...ONE_REQUESTED, secret: claimed('b') }) as { secret: Secret }
  expect(summarize(planFor({ ...ONE_REQUESTED, secret }))).toBe('Delivered')
})

test.each([
  [{}, false],
  [{ readyDuringOverlap: true }, true],
  [{ readyDuringOverlap: true, rotation: { request: 'not served yet' } }, false],
])('during an overlap with %j, Ready is %s', (spec, isReady) => {
  const step = planFor({ ...ROLLING, spec: { restart: false, overlapSeconds: 7200, ...spec } })
  expect(step).toMatchObject({ state: { reason: 'Overlapping', isReady } })
})

test("an address adds keys to the Secret, and the Login's own data takes precedence", () => {
  const spec = { secret: { data: { host: 'pooler' } } }
  const { secret } = planFor({ spec, accounts: [minted('a1', ADDRESS), unused('b')] }) as { secret: Secret }
  expect(
    Object.fromEntries(Object.entries(secret.data ?? {}).map(([key, value]) => [key, atob(value)])),
  ).toEqual({
    ...pair('a1'),
    host: 'pooler',
    port: '5432',
    dbname: 'app',
    uri: 'postgresql://a:password-a1@orders.db.svc/app',
    'jdbc-uri': 'jdbc:postgresql://orders.db.svc/app?password=password-a1&user=a',
  })
  const { secret: without } = planFor({ secret }) as { secret: Secret }
  expect(Object.keys(without.data ?? {}).sort()).toEqual(['password', 'username'])
})

test('an address with a password in its options gives the same keys as one without', () => {
  const dataFor = (address: string) =>
    (planFor({ accounts: [minted('a1', { address }), unused('b')] }) as { secret: Secret }).secret.data
  expect(dataFor(`${ADDRESS.address}?password=x&ssl=true`)).toEqual(dataFor(`${ADDRESS.address}?ssl=true`))
})

test('suggests removing a rejected account only while the Secret has the working password', () => {
  const rejected = { ...HOLDING, status: statusOf('a1', 1), accounts: [minted('a1'), minted('b1', FAILED)] }
  expect(planFor(rejected)).toHaveProperty('state.message', expect.stringContaining('remove b from'))
  expect(planFor({ ...rejected, secret: undefined })).toHaveProperty('state.message', 'db/b: no such role')
})

test('mentions the downtime of deleting an immutable Secret only if there is one account', () => {
  const secret = { ...SECRET, immutable: true }
  const downtime = expect.stringContaining('new connections then fail')
  expect(planFor({ secret, spec: only('a') })).toHaveProperty('state.message', downtime)
  expect(planFor({ secret })).not.toHaveProperty('state.message', downtime)
})

test('a key with a part of the address is filled, and is kept if the address is removed', () => {
  const accounts = [minted('a1', ADDRESS), unused('b', ADDRESS)]
  const { secret } = planFor({ spec: DSN, accounts }) as { secret: Secret }
  expect(atob(secret.data?.DSN ?? '')).toBe('a:password-a1@tcp(orders.db.svc:5432)/app')
  const { secret: later } = planFor({ spec: DSN, secret }) as { secret: Secret }
  expect(later.data).toEqual({ ...SECRET.data, DSN: secret.data?.DSN })
  expect(summarize(planFor({ spec: DSN, secret: later }))).toBe('WaitingForAccount')
})
