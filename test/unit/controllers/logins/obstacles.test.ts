/** What keeps a rotation from finishing. Unless a row says otherwise, two PostgreSQL accounts take turns. */

import { describe, expect, test } from 'vitest'
import { SERVERS } from '../../../../controllers/databases/index.ts'
import { toConsumers } from '../../../../controllers/logins/consumers/consumers.ts'
import { OBSTACLE_REASONS } from '../../../../controllers/logins/obstacles/obstacle.ts'
import { findObstacles } from '../../../../controllers/logins/obstacles/obstacles.ts'
import type { RotationSetup } from '../../../../controllers/logins/obstacles/setup.ts'
import { toSentence } from '../../../../src/core/finding.ts'
import { consumer, ownedBy, TAKES_ALL, takes, variable } from './consumers.ts'

const accountsOf = (format: string | undefined, ...names: string[]) => ({
  accounts: names.map((username) => ({ username, format })),
})
const ONE = accountsOf('scram-sha-256', 'web-a')
const ONE_USER = accountsOf('mysql-native', 'web', 'web')
const data = {
  URL: 'x://{username}:{password}@db',
  PGPASSWORD: '{password}',
  PGUSER: '{username}',
  HOST: 'db',
}

const find = (more: Partial<RotationSetup>) =>
  findObstacles({
    namespace: 'shop',
    secretName: 'orders',
    spec: { secret: { data } },
    consumers: [],
    ...accountsOf('scram-sha-256', 'web-a', 'web-b'),
    ...more,
  })

const a = (...args: Parameters<typeof consumer>) => ({ consumers: [consumer(...args)] })
const deployment = (pod: object, spec?: object) => a('Deployment', pod, { spec })
const FIXED = deployment(takes('password'))
const mounted = (secret: object, ...volumeMounts: object[]) => ({
  containers: [{ volumeMounts: volumeMounts.map((mount) => ({ name: 'login', ...mount })) }],
  volumes: [{ name: 'login', secret: { secretName: 'orders', ...secret } }],
})
const withLiteral = (value: string, pod: { containers: object[] } = mounted({}, {}), name = 'PGUSER') => ({
  ...pod,
  containers: [...pod.containers, { env: [{ name, value }] }],
})
const ON_DELETE = { spec: { updateStrategy: { type: 'OnDelete' } } }
const PROBED = { containers: [{ ...TAKES_ALL.containers[0], readinessProbe: { exec: {} } }] }
const REFUSING = { consumers: [{ ...consumer('Deployment', TAKES_ALL), restartRejection: '422: no' }] }
const FAILED = consumer('Deployment', TAKES_ALL, {
  status: { conditions: [{ reason: 'ProgressDeadlineExceeded' }] },
})
const RECREATE = { strategy: { type: 'Recreate' } }
const rolling = (replicas: number | undefined, rollingUpdate: object) => ({
  replicas,
  strategy: { rollingUpdate },
})
const DOWNTIME = 'DowntimeOnRestart warns'
const NO_RESTART = { spec: { restart: false } }
const OF_DEPLOYMENT = { ...ownedBy('ReplicaSet', 'web-5d4'), labels: { 'pod-template-hash': '5d4' } }

const RUNNING = consumer('Pod', TAKES_ALL, {
  metadata: OF_DEPLOYMENT,
  status: { containerStatuses: [{ state: { running: {} } }] },
})

const REFLECTOR = 'reflector.v1.k8s.emberstack.com/reflection-allowed'
const REPLICATOR = 'replicator.v1.mittwald.de/'
const MIRRORED = 'MirroredSecret blocks'
const annotated = (annotations: Record<string, string>) => ({
  ...deployment(TAKES_ALL),
  spec: { secret: { annotations } },
})
const OF_OPERATOR = ownedBy('Keycloak', 'sso')
const owned = (kind: string, spec: object = {}) => a(kind, TAKES_ALL, { metadata: OF_OPERATOR, spec })
const withPodAnnotation = (key: string) => ({
  template: { metadata: { annotations: { [key]: 'x' } }, spec: TAKES_ALL },
})

/** The situation, what is found in it, and a part of the message. */
type Row = readonly [string, Partial<RotationSetup>, string, string?]

// biome-ignore format: one row on each line
const TABLE: Readonly<Record<string, readonly Row[]>> = {
  'the username': [
    ['comes with envFrom', deployment(TAKES_ALL), ''],
    ['comes in a URI', deployment(takes('URL')), ''],
    ['comes from another key', deployment(takes('password', 'PGUSER')), ''],
    ['comes with a whole volume', deployment(mounted({}, {})), ''],
    ['is not needed for the host', deployment(takes('HOST')), 'NoReaders blocks'],
    ['is fixed', FIXED, 'FixedUsername blocks', 'use one account in spec.credentials.names, and remove the account that the application does not use. In an AccountSet, set users: 1'],
    ['is a literal beside the whole Secret', deployment(withLiteral('web-a')), 'FixedUsername warns', 'has the fixed username web-a in the variable PGUSER'],
    ['is a literal beside the password', deployment(withLiteral('web-b', takes('password'))), 'FixedUsername blocks', '{"name":"PGUSER","value":null,"valueFrom":{"secretKeyRef":{"name":"orders","key":"username"}}}'],
    ["is a literal in another controller's pods", a('Pod', withLiteral('web-a'), { metadata: ownedBy('CloneSet', 'web') }), 'FixedUsername warns, ManualRestart warns'],
    ["is a literal without the entry's suffix", deployment(withLiteral('web')), 'FixedUsername warns', 'has the fixed username web in the variable PGUSER'],
    ["lacks the suffix, and is the database's name", deployment(withLiteral('web', TAKES_ALL, 'PGDATABASE')), ''],
    ["lacks the suffix, and is the application's administrator", deployment(withLiteral('web', TAKES_ALL, 'ADMIN_USER')), ''],
    ['may come from a ConfigMap', FIXED, 'FixedUsername blocks', '{"name":"VARIABLE","value":null,"valueFrom":{"configMapKeyRef":null,"secretKeyRef":{"name":"orders","key":"username"}}}'],
    ['is only a part of a literal', deployment(withLiteral('web-admin')), ''],
    ['is a literal in a workload that takes no password', deployment(withLiteral('web-a', takes('HOST'))), 'NoReaders blocks'],
    ['is a literal, with one account', { ...deployment(withLiteral('web-a')), ...ONE }, ''],
    ['is fixed beside a key of the Login', deployment(takes('PGPASSWORD', 'HOST')), 'FixedUsername blocks'],
    ["is missing from a volume's items", deployment(mounted({ items: [{ key: 'password' }] }, {})), 'FixedUsername blocks'],
    ['is missing from the subPaths', deployment(mounted({}, { subPath: 'password' })), 'FixedUsername blocks'],
    ['is missing from a projected volume', deployment({ volumes: [{ projected: { sources: [{ secret: { name: 'orders', items: [{ key: 'password' }] } }] } }] }), 'FixedUsername blocks'],
    ['is fixed in a CronJob', a('CronJob', takes('password')), 'FixedUsername blocks'],
    ["is fixed in another controller's pods", a('Pod', takes('password'), { metadata: ownedBy('CloneSet', 'web') }), 'FixedUsername blocks, ManualRestart warns', 'cloneset/web'],
    ['is fixed, on a platform', { ...FIXED, ...accountsOf(undefined, 'a', 'b') }, 'FixedUsername blocks'],
    ['is fixed, and the value may be an API key', { ...FIXED, ...accountsOf('plaintext', 'a', 'b') }, 'FixedUsername warns'],
    ['is fixed in a workload that is scaled to zero', deployment(takes('password'), { replicas: 0 }), 'FixedUsername blocks'],
    ['is fixed in a revision of Knative without pods', a('Deployment', takes('password'), { metadata: ownedBy('Revision', 'web-1'), spec: { replicas: 0 } }), 'FixedUsername warns, ManualRestart warns'],
    ['is fixed in a bare pod', a('Pod', takes('password')), 'FixedUsername warns'],
    ['is fixed in one container only', deployment({ initContainers: [{ env: [variable('URL')] }], ...takes('password') }), 'FixedUsername warns', 'a container of'],
    ['is fixed in a template', { ...deployment(TAKES_ALL), spec: { secret: { data: { URL: 'x://web-a:{password}@db' } } } }, 'FixedUsername warns', 'use {username}'],
    ['is fixed in the URI that it takes', { ...deployment(takes('URL')), spec: { secret: { data: { URL: 'x://web:{password}@db' } } } }, 'FixedUsername blocks', 'add {username} to spec.secret.data["URL"]'],
    ['was fixed in the pods that a rollout is replacing', { consumers: [consumer('Deployment', TAKES_ALL), consumer('Pod', takes('password'), { metadata: OF_DEPLOYMENT })] }, ''],
    ['is the same for both accounts', { ...FIXED, ...accountsOf('redis-acl', 'web', 'web') }, ''],
    ['is fixed, and one user has both passwords', { ...FIXED, ...ONE_USER }, ''],
    ['is a literal, and one user has both passwords', { ...deployment(withLiteral('web')), ...ONE_USER }, ''],
    ['is fixed in a template, and one user has both passwords', { ...deployment(takes('URL')), ...ONE_USER, spec: { secret: { data: { URL: 'x://web:{password}@db' } } } }, ''],
    ['never changes with one account', { ...FIXED, ...ONE }, ''],
    ['is not checked', { ...FIXED, spec: { rotation: { skipChecks: true } } }, ''],
  ],
  'a tool that mirrors the Secret': [
    ['is Reflector', annotated({ [REFLECTOR]: 'True' }), MIRRORED, `Secret orders has Reflector's annotation ${REFLECTOR}`],
    ['is Reflector, turned off', annotated({ [REFLECTOR]: 'false', [`${REFLECTOR}-namespaces`]: 'blog' }), ''],
    ['pushes to named namespaces', annotated({ [`${REPLICATOR}replicate-to`]: 'blog' }), MIRRORED, 'give each namespace its own accounts and Login'],
    ['pushes to no namespace', annotated({ [`${REPLICATOR}replicate-to`]: ' ' }), ''],
    ['pushes with an empty selector', annotated({ [`${REPLICATOR}replicate-to-matching`]: '' }), MIRRORED],
    ['may pull', annotated({ [`${REPLICATOR}replication-allowed`]: '1', [`${REPLICATOR}replication-allowed-namespaces`]: 'blog' }), MIRRORED],
    ['may not pull', annotated({ [`${REPLICATOR}replication-allowed`]: 'false', [`${REPLICATOR}replication-allowed-namespaces`]: 'blog' }), ''],
    ['may pull into no namespace', annotated({ [`${REPLICATOR}replication-allowed`]: 'true' }), ''],
    ['is Config Syncer', annotated({ 'kubed.appscode.com/sync': '' }), MIRRORED],
    ['is Config Syncer, turned off', annotated({ 'kubed.appscode.com/sync': 'false' }), ''],
    ['copies to other clusters', annotated({ 'kubed.appscode.com/sync-contexts': 'east' }), MIRRORED],
    ['is Accurate', annotated({ 'accurate.cybozu.com/propagate': 'update' }), MIRRORED],
    ['is Synator', annotated({ 'synator/sync': 'yes' }), MIRRORED],
    ['is Synator, turned off', annotated({ 'synator/sync': 'no' }), ''],
    ['has labeled the Secret itself', { ...annotated({}), secretMetadata: { labels: { 'generate.kyverno.io/clone-source': '' } } }, MIRRORED, 'remove that label'],
    ['was turned on in the Secret', { ...annotated({}), secretMetadata: { annotations: { [REFLECTOR]: 'true' } } }, MIRRORED],
    ['is being turned off by the spec', { ...annotated({ [REFLECTOR]: 'false' }), secretMetadata: { annotations: { [REFLECTOR]: 'true' } } }, ''],
    ['ignores a label in place of its annotation', { ...deployment(TAKES_ALL), spec: { secret: { labels: { [REFLECTOR]: 'true' } } } }, ''],
    ['explains why nothing reads the original', { ...annotated({ [REFLECTOR]: 'true' }), consumers: [] }, MIRRORED],
    ['does not hide an obstacle that blocks', { ...annotated({ [REFLECTOR]: 'true' }), ...FIXED }, `FixedUsername blocks, ${MIRRORED}`],
  ],
  'an operator': [
    ['controls the Deployment', owned('Deployment'), 'ManualRestart warns', 'run "kubectl -n shop rollout restart deployment/web"'],
    ['controls it, with one account', { ...owned('Deployment'), ...ONE }, 'ManualRestart warns', 'deployment/web belongs to keycloak/sso, whose controller may undo a restart, so a rotation of the only account may lock its pods out: add a second account'],
    ['controls a StatefulSet', owned('StatefulSet'), 'ManualRestart warns'],
    ['controls a DaemonSet', owned('DaemonSet'), 'ManualRestart warns'],
    ['has kept a restart', owned('Deployment', withPodAnnotation('login.credentials.cozystack.io/orders')), ''],
    ['has kept only a manual restart', owned('Deployment', withPodAnnotation('kubectl.kubernetes.io/restartedAt')), 'ManualRestart warns'],
    ['controls a paused Deployment', owned('Deployment', { paused: true }), 'ManualRestart warns', 'is paused'],
    ['controls a workload that needs no restart', { ...a('Deployment', mounted({}, {}), { metadata: OF_OPERATOR }), ...NO_RESTART }, ''],
    ['controls a CronJob', owned('CronJob'), ''],
    ['controls an Argo Rollout', owned('Rollout'), ''],
    ['is an owner, but not the controller', a('Deployment', TAKES_ALL, { metadata: { ownerReferences: [{ kind: 'Application', name: 'shop' }] } }), ''],
    ['does not hide the warning of another workload', { consumers: [...owned('DaemonSet').consumers, ...deployment(withLiteral('web-a')).consumers] }, 'FixedUsername warns, ManualRestart warns'],
  ],
  'a copy of the password': [
    ['may be in another Secret', {}, 'NoReaders blocks', 'Secret orders'],
    ['is not, if one of two consumers takes it', { consumers: [...deployment(takes('HOST')).consumers, ...a('CronJob', TAKES_ALL).consumers] }, ''],
    ['has an overlap to follow a rotation', { spec: { restart: false, overlapSeconds: 0 } }, 'NoReaders warns'],
    ['is not, if a CronJob reads the Secret', a('CronJob', TAKES_ALL), ''],
    ['is in a key that the application names', { ...deployment(takes('OLD')), staleKeys: ['OLD'] }, 'StaleKey blocks', 'add that key to spec.secret.data'],
    ['is in a key that it may ignore', { ...deployment(TAKES_ALL), staleKeys: ['OLD'] }, 'StaleKey warns'],
    ['is in a key that it does not get', { ...deployment(takes('URL')), staleKeys: ['OLD'] }, ''],
  ],
  'with two accounts, the old pods': [
    ['wait for OnDelete', a('StatefulSet', TAKES_ALL, ON_DELETE), 'ManualRestart warns', 'delete its pods'],
    ['are below a partition', a('StatefulSet', TAKES_ALL, { spec: { updateStrategy: { rollingUpdate: { partition: 1 } } } }), 'ManualRestart warns', 'partition'],
    ['are paused', deployment(TAKES_ALL, { paused: true }), 'ManualRestart warns', 'kubectl -n shop rollout resume deployment/web'],
    ["belong to Knative's Service", a('Service', TAKES_ALL), 'ManualRestart warns', 'ksvc/web belongs to Knative'],
    ["belong to Knative's Deployment", a('Deployment', TAKES_ALL, { metadata: ownedBy('Revision', 'web-1') }), 'ManualRestart warns', 'Knative'],
    ['outlast a failed rollout', { consumers: [FAILED, RUNNING] }, 'FailedRollout warns'],
    ['belong to a ReplicationController', a('ReplicationController', TAKES_ALL), 'ManualRestart warns'],
    ['cannot be restarted', REFUSING, 'RestartRefused warns', 'rollout restart deployment/web'],
    ['are replaced in order', a('StatefulSet', PROBED), ''],
  ],
  'with one account, the old pods': [
    ['are restarted', { ...deployment(TAKES_ALL), ...ONE }, ''],
    ['wait for OnDelete', { ...a('DaemonSet', TAKES_ALL, ON_DELETE), ...ONE }, 'ManualRestart blocks', 'add a second account'],
    ['wait for OnDelete, and may reread their file', { ...a('DaemonSet', mounted({}, {}), ON_DELETE), ...ONE }, 'ManualRestart warns'],
    ['are paused', { ...deployment(TAKES_ALL, { paused: true }), ...ONE }, 'ManualRestart blocks', 'rollout resume deployment/web" now'],
    ['are all that works after a failed rollout', { consumers: [FAILED, RUNNING], ...ONE }, 'FailedRollout blocks'],
    ['are down too after a failed rollout', { consumers: [FAILED, { ...RUNNING, unreadySince: 1 }], ...ONE }, 'FailedRollout warns'],
    ['do not exist', { ...deployment(TAKES_ALL, { paused: true, replicas: 0 }), ...ONE }, 'ManualRestart warns'],
    ['cannot be restarted', { ...REFUSING, ...ONE }, 'RestartRefused blocks'],
    ['may be ended by Knative', { ...a('Service', TAKES_ALL), ...ONE }, 'ManualRestart warns'],
    ['are replaced in order', { ...a('StatefulSet', PROBED), ...ONE }, 'OrderedRollout warns', 'podManagementPolicy: Parallel'],
    ['are replaced in parallel', { ...a('StatefulSet', PROBED, { spec: { podManagementPolicy: 'Parallel' } }), ...ONE }, ''],
    ['have no readiness probe', { ...a('StatefulSet', TAKES_ALL), ...ONE }, ''],
  ],
  'with restart: false, the application': [
    ['has variables', { ...deployment(TAKES_ALL), ...NO_RESTART }, 'NoRestart warns'],
    ['has a subPath', { ...deployment(mounted({}, { subPath: 'username' }, { subPath: 'password' })), ...NO_RESTART }, 'NoRestart warns'],
    ['has variables and one account', { ...deployment(TAKES_ALL), ...NO_RESTART, ...ONE }, 'NoRestart blocks', 'cannot log in'],
    ['has those in a bare pod', { ...a('Pod', TAKES_ALL), ...NO_RESTART, ...ONE }, 'NoRestart blocks'],
    ['has those, but no pod', { ...deployment(TAKES_ALL, { replicas: 0 }), ...NO_RESTART, ...ONE }, 'NoRestart warns'],
    ['rereads a file', { ...deployment(mounted({}, {}), { paused: true }), ...NO_RESTART }, ''],
    ['has Reloader', { ...a('Deployment', TAKES_ALL, { metadata: { annotations: { 'reloader.stakater.com/auto': 'true' } } }), ...NO_RESTART }, ''],
    ['is a CronJob', { ...a('CronJob', TAKES_ALL), ...NO_RESTART }, ''],
  ],
  'a restart stops the last pod first': [
    ['Recreate', deployment(TAKES_ALL, RECREATE), DOWNTIME, 'deployment/web has the strategy Recreate'],
    ['maxUnavailable covers all replicas', deployment(TAKES_ALL, rolling(2, { maxUnavailable: 2 })), DOWNTIME],
    ['maxUnavailable is 100%', deployment(TAKES_ALL, rolling(undefined, { maxUnavailable: '100%' })), DOWNTIME],
    ['one replica may not surge', deployment(TAKES_ALL, rolling(1, { maxUnavailable: '25%', maxSurge: 0 })), DOWNTIME],
    ['a StatefulSet has one replica', a('StatefulSet', TAKES_ALL, { spec: { replicas: 1 } }), DOWNTIME, 'add a replica'],
    ['but not with a replica to spare', deployment(TAKES_ALL, rolling(3, { maxUnavailable: 2 })), ''],
    ['but not with the defaults for one replica', deployment(TAKES_ALL, rolling(1, { maxUnavailable: '25%', maxSurge: '25%' })), ''],
    ['but not if an autoscaler sets the replicas', deployment(TAKES_ALL, rolling(undefined, { maxUnavailable: 1 })), ''],
    ['but not without replicas', deployment(TAKES_ALL, { ...RECREATE, replicas: 0 }), ''],
    ['but not without restarts', { ...deployment(mounted({}, {}), RECREATE), ...NO_RESTART }, ''],
    ['and another warning comes first', { consumers: [consumer('Deployment', TAKES_ALL, { spec: RECREATE }), consumer('StatefulSet', TAKES_ALL, ON_DELETE)] }, `ManualRestart warns, ${DOWNTIME}`],
  ],
}

describe.each(Object.entries(TABLE))('%s', (_title, rows) => {
  test.for(rows)('%s', ([, setup, expected, message]) => {
    const found = find(setup)
    expect(found.map(({ reason, blocks }) => `${reason} ${blocks ? 'blocks' : 'warns'}`).join(', ')).toBe(
      expected,
    )
    if (message) expect(found.map(toSentence)[0]).toContain(message)
  })
})

describe('the advice for a fixed username', () => {
  const adviceFor = (accounts: Pick<RotationSetup, 'accounts'>) =>
    find({ ...deployment(withLiteral('web-a', takes('password'))), ...accounts })[0]?.remedy

  test.each([SERVERS.mysql, SERVERS.mariadb])('starts with dualPassword on $scheme', ({ format }) => {
    expect(adviceFor(accountsOf(format, 'web-a', 'web-b'))).toMatch(
      /^use dualPassword: true.* username: web-a, .* Or .*"name":"PGUSER","value":null/,
    )
  })

  test('has the patch and no dualPassword on PostgreSQL', () => {
    const advice = adviceFor(accountsOf(SERVERS.postgresql.format, 'web-a', 'web-b'))
    expect(advice).toMatch(/^make it take the username .*"name":"PGUSER","value":null/)
    expect(advice).not.toContain('dualPassword')
  })

  test('has both if the accounts are unknown', () => {
    const accounts = ['a', 'b'].map((username) => ({ username, isUnknown: true }))
    expect(adviceFor({ accounts })).toMatch(/^on MySQL and MariaDB, use dualPassword: true.*"value":null/)
  })
})

test('the table has every reason', () => {
  const found = Object.values(TABLE).flatMap((rows) => rows.flatMap(([, setup]) => find(setup)))
  expect(new Set(found.map(({ reason }) => reason))).toEqual(new Set(OBSTACLE_REASONS))
})

test.each([
  ['DaemonSet', { currentNumberScheduled: 3, updatedNumberScheduled: 2 }, true],
  ['DaemonSet', { currentNumberScheduled: 3 }, true],
  ['DaemonSet', { currentNumberScheduled: 3, updatedNumberScheduled: 3 }, false],
  ['StatefulSet', { replicas: 3, updatedReplicas: 2 }, true],
  ['Deployment', { replicas: 3, updatedReplicas: 3, observedGeneration: 2 }, false],
  ['Deployment', { replicas: 3, updatedReplicas: 3, observedGeneration: 1 }, true],
])('a %s of generation 2 with the status %j is rolling out: %s', (kind, status, expected) => {
  expect(consumer(kind, TAKES_ALL, { metadata: { generation: 2 }, status }).isRollingOut).toBe(expected)
})

test("a CronJob's last success is read from its status", () => {
  const lastSuccessfulTime = '2030-01-10T12:00:00Z'
  expect(consumer('CronJob', TAKES_ALL, { status: { lastSuccessfulTime } }).succeededAt).toBe(
    Date.parse(lastSuccessfulTime),
  )
})

test('an obstacle that blocks comes before the warnings', () => {
  const consumers = [consumer('StatefulSet', TAKES_ALL, ON_DELETE), ...FIXED.consumers]
  expect(find({ consumers }).map(({ object }) => object)).toEqual(['deployment/web', 'statefulset/web'])
})

test.each([null, 1, 'text', [], [null], { containers: 1 }, { containers: [{ env: [{ valueFrom: [] }] }] }])(
  'a manifest with the spec %j references no Secret',
  (spec) => {
    for (const kind of ['Pod', 'Deployment', 'CronJob'])
      expect(toConsumers(kind, { metadata: spec, spec, status: spec }).size).toBe(0)
  },
)
