import { describe, expect, test } from 'vitest'
import { writeRecord } from '../../../../src/credentials/secret/record.ts'
import { valueId } from '../../../../src/credentials/secret/value-location.ts'
import { FIXED_USERNAME, ON_DELETE, ownedBy, POOLER, READS_A_COPY } from '../check/applications.ts'
import {
  account,
  answerTo,
  type Case,
  check,
  complaints,
  follows,
  login,
  mint,
  PREFIX,
  set,
  setReady,
  VERIFIER,
} from './cases.ts'
import { addAccountSet, ago, type Cluster, createCluster, DAY, EXAMPLES, object } from './cluster.ts'

function unbindLoginController(cluster: Cluster): void {
  for (const role of ['applications', 'accounts'])
    cluster.remove('ClusterRoleBinding', `mintonce:logins:${role}`)
}

describe('accounts and Logins', () =>
  check('knative', [
    ['every example', (c) => c.add(...EXAMPLES)],
    [
      "another program's Secret",
      (c) => c.add(object('v1', 'Secret', 'db/acme.account', { stringData: { key: 'hunter2' } })),
    ],
    [
      'no label',
      (c) => delete account(c).metadata.labels[`${PREFIX}account`],
      /^error accounts .* => kubectl -n db label secret orders.web-a.account \S+account=true/,
    ],
    [
      "a placeholder in an account's annotation",
      (c) => set(account(c).metadata.annotations, { [`${PREFIX}address`]: '$ADDRESS' }),
      /^error accounts .*address is ignored/,
    ],
    [
      "a placeholder in a Login's time zone",
      (c) => set(login(c).spec, { rotation: { schedule: '@daily', timeZone: '$ZONE' } }),
      /^error logins .* is not a time zone/,
    ],
    [
      'a request of 64 bits',
      (c) => set(login(c).spec, { rotation: { request: 1_767_000_000_000_000_000 } }),
      /^warning logins .* the Login controller rounds it.* => use quotes/,
    ],
    [
      'a password written manually',
      (c) => [mint(c), set(account(c).data, { password: btoa('hunter2') })],
      /^warning accounts .* replaced from outside/,
    ],
    [
      'a client that reads the hash',
      (c) =>
        c.add(
          object('v1', 'Pod', 'db/app', {
            spec: {
              containers: [
                {
                  env: [
                    {
                      name: 'PASS',
                      valueFrom: { secretKeyRef: { name: 'orders.web-a.account', key: 'password' } },
                    },
                  ],
                },
              ],
            },
          }),
        ),
      /^error accounts .* env PASS of Pod "app" reads the stored hash/,
    ],
    [
      'a KafkaUser that reads the username',
      (c) => {
        c.add(...EXAMPLES)
        c.find('KafkaUser', 'orders').spec.authentication.password.valueFrom.secretKeyRef.key = 'username'
      },
      /^error accounts .* of KafkaUser "orders" must have the key password/,
    ],
    [
      'a hash that Envoy Gateway does not take',
      (c) => {
        c.add(...EXAMPLES)
        c.find('Secret', 'docs.admin.account').metadata.annotations[`${PREFIX}format`] = 'bcrypt'
      },
      /^error accounts .* of SecurityPolicy "docs" takes only .* => use the format htpasswd-sha1/,
    ],
    [
      'an ExternalSecret that owns an account',
      (c) => c.add(object('external-secrets.io/v1', 'ExternalSecret', 'db/orders.web-a.account')),
      /^error accounts externalsecret.* overwrite every mint.* => declare that Secret/,
    ],
    [
      'a password that the operator cannot apply',
      (c) => [
        mint(c),
        set(c.find('Cluster', 'orders'), {
          status: { managedRolesStatus: { cannotReconcile: { 'web-a': [`bad ${VERIFIER}`] } } },
        }),
      ],
      /^error accounts credential\/orders.web-a in db: the password is not applied: .* reports: /,
    ],
    [
      'no consent',
      (c) => [
        delete account(c).metadata.annotations[`${PREFIX}deliver-to`],
        setReady(c, 'WaitingForAccount'),
      ],
      /^error logins .* does not name this Login => add the annotation/,
    ],
    [
      'no Login controller',
      (c) => [c.remove('Deployment', 'mintonce-logins'), delete login(c).status],
      /^error logins .* is missing.* => kubectl apply -k knative\/logins/,
    ],
    [
      'a Login controller for other namespaces',
      (c) => [
        c
          .find('Deployment', 'mintonce-logins')
          .spec.template.spec.containers[0].args.push('--namespace=other'),
        delete login(c).status,
        unbindLoginController(c),
      ],
      /^error logins .* does not serve the Logins in namespace shop/,
    ],
    [
      'a Login controller that is split by namespace',
      (c) => {
        const shipped = c.find('Deployment', 'mintonce-logins')
        const copy = structuredClone(shipped)
        copy.metadata.name = 'mintonce-shop-logins'
        copy.spec.template.spec.containers[0].args.push('--namespace=shop')
        shipped.spec.template.spec.containers[0].args.push('--namespace=other')
        c.add(copy)
        unbindLoginController(c)
      },
    ],
    [
      'a Login controller that does not run',
      (c) => [set(c.find('Deployment', 'mintonce-logins').spec, { replicas: 0 }), delete login(c).status],
      /^error helper .* --replicas=1$/,
      follows('logins', 'helper'),
    ],
    ['a rotation', (c) => setReady(c, 'WaitingForPods', { lastTransitionTime: ago(0) })],
    ['a stuck rotation', (c) => setReady(c, 'WaitingForPods'), /^warning logins .* WaitingForPods since/],
    [
      'a revoked Login',
      (c) => setReady(c, 'Revoked'),
      /^error logins .* => kubectl -n shop patch login orders/,
    ],
    [
      'Secrets that are closed to the user',
      (c) => answerTo(c, /^\/api\/v1\/secrets/, 403),
      /^skipped accounts .* list secrets in the cluster => .* -n$/,
    ],
  ]))

/** A Role of provider-sql that has no namespace, and would read the account's password only once. */
function addSqlRole(cluster: Cluster): void {
  const apiVersion = 'postgresql.sql.crossplane.io/v1alpha1'
  const passwordSecretRef = { namespace: 'db', name: 'orders.web-a.account', key: 'password' }
  cluster.objects.push(object(apiVersion, 'Role', 'web-a', { spec: { forProvider: { passwordSecretRef } } }))
  const resources = [{ kind: 'Role', name: 'roles', namespaced: false }]
  cluster.intercept = ({ pathname }) =>
    pathname === `/apis/${apiVersion}` ? Response.json({ resources }) : undefined
}

/** An account that was minted a day ago, while Altinity's operator still has an earlier hash. */
function addClickHouse(cluster: Cluster): void {
  const [hash, earlier] = ['a'.repeat(64), 'b'.repeat(64)]
  const wrote = { id: valueId(hash), format: 'sha256', key: 'password', username: 'web' }
  const record = writeRecord({
    origin: 'Minted',
    history: [{ operation: 'Mint', at: ago(DAY), by: 'ann', wrote }],
  })
  const secret = object('v1', 'Secret', 'db/events.web.account', {
    stringData: { username: 'web', password: hash },
  })
  set(secret.metadata, {
    labels: { [`${PREFIX}account`]: 'true', 'reconcile.fluxcd.io/watch': 'Enabled' },
    annotations: { [`${PREFIX}format`]: 'sha256', ...record },
  })
  const completed = JSON.stringify({
    spec: { configuration: { users: { 'web/password_sha256_hex': earlier } } },
  })
  cluster.add(
    secret,
    object('v1', 'ConfigMap', 'db/chi-storage-events', { data: { 'status-normalizedCompleted': completed } }),
  )
}

describe('other operators', () =>
  check('knative', [
    [
      'provider-sql',
      addSqlRole,
      /^error accounts .* of Role "web-a" is read only once.* => set writeConnectionSecretToRef/,
    ],
    [
      'ClickHouse',
      addClickHouse,
      /^warning accounts credential\/events.web .* has not applied the password yet/,
    ],
  ]))

const database = (cluster: Cluster) => cluster.find('Cluster', 'orders').spec
const run = (cluster: Cluster, ...workloads: readonly object[]) => [
  cluster.remove('Deployment', 'orders'),
  cluster.add(...workloads),
]
const addCondition = (
  cluster: Cluster,
  type: string,
  status: string,
  message: string,
  observedGeneration = 1,
) => login(cluster).status.conditions.push({ type, status, reason: 'Why', message, observedGeneration })

describe('PostgreSQL roles', () =>
  check('knative', [
    [
      'an owner that can log in',
      (c) => database(c).managed.roles.pop(),
      ...Array(2).fill(
        /^warning accounts .* member of the role "app", which can log in.* => give "app" an entry/,
      ),
    ],
    [
      'no sign of the role',
      (c) => delete database(c).bootstrap,
      /^warning logins .* no object in the cluster shows .* Unless the database has that setting.* => run ALTER ROLE "web-a"/,
    ],
    [
      "the Login's annotation that names the users",
      (c) => {
        delete database(c).bootstrap
        login(c).metadata.annotations = { 'delivery.credentials.cozystack.io/role-set-for': 'web-a,web-b' }
      },
    ],
    [
      'the statement in the comments of the roles',
      (c) => {
        delete database(c).bootstrap
        for (const role of database(c).managed.roles)
          role.comment = `ALTER ROLE "${role.name}" SET role = app`
      },
    ],
    [
      'options through a Pooler',
      (c) => {
        delete database(c).bootstrap
        c.add(POOLER)
        login(c).spec.secret.data.DATABASE_URL =
          'postgresql://{username}:{password}@orders-pool.db/app?options=-crole=app'
      },
      /^error logins .* Pooler "orders-pool" silently drops.* => remove that option/,
    ],
    [
      'a role of that name in another namespace, whose Secret is missing',
      (c) => {
        const other = structuredClone(c.find('Cluster', 'orders'))
        c.add({ ...other, metadata: { name: 'orders', namespace: 'shop' } })
      },
    ],
  ]))

/** A status message that shares no words with the finding of the checks, as another version might write it. */
const BLOCK = 'in other words'
const reportFixedUsername = (cluster: Cluster, status: string) =>
  login(cluster).status.conditions.push({
    type: 'Rotatable',
    status,
    reason: 'FixedUsername',
    message: BLOCK,
    observedGeneration: 1,
  })

describe('rotation obstacles', () =>
  check('knative', [
    [
      'a fixed username',
      (c) => run(c, FIXED_USERNAME),
      /^error logins .* not the username.* => make it take the username .* use one account .* users: 1/,
    ],
    [
      'the Login controller reports it too',
      (c) => [run(c, FIXED_USERNAME), reportFixedUsername(c, 'False')],
      /^error logins .*: deployment\/web takes .* => make it take the username .* To rotate anyway/,
    ],
    [
      'the Login controller reports another obstacle',
      (c) => [run(c, FIXED_USERNAME), addCondition(c, 'Rotatable', 'False', BLOCK)],
      /^error logins .* Rotatable is False \(Why\): in other words/,
      /^error logins .*: deployment\/web takes/,
    ],
    [
      'and Ready as well, beside a second obstacle',
      (c) => [
        run(c, FIXED_USERNAME, { ...FIXED_USERNAME, metadata: { name: 'worker', namespace: 'shop' } }),
        reportFixedUsername(c, 'False'),
        set(login(c).status, { waitingFor: 'deployment/web' }),
        setReady(c, 'RotationBlocked', { message: BLOCK }),
      ],
      /^error logins .* RotationBlocked since .*: in other words/,
      /^error logins .*: deployment\/worker takes/,
    ],
    [
      'a fixed username in a rotation that is stuck',
      (c) => [run(c, FIXED_USERNAME), setReady(c, 'WaitingForPods')],
      /^error logins .* not the username/,
      /^warning logins .* WaitingForPods since/,
    ],
    [
      'a copy of the Secret',
      (c) => run(c, READS_A_COPY),
      /^error logins .* no pod, workload or CronJob reads .* a schedule is blocked/,
    ],
    [
      'Deployments that are closed to the user',
      (c) => answerTo(c, /shop\/deployments$/, 403),
      /^skipped accounts .* list deployments.apps in namespace shop/,
    ],
    [
      'OnDelete',
      (c) => run(c, ON_DELETE),
      /^warning logins .* statefulset\/web has the update strategy OnDelete/,
    ],
    [
      "Knative's Deployment and its ReplicaSet",
      (c) =>
        run(c, ownedBy('Revision', 'Deployment', 'web-1'), ownedBy('Deployment', 'ReplicaSet', 'web-1-a')),
      /^warning logins .* deployment\/web-1 belongs to Knative/,
    ],
    ['no obstacle', (c) => addCondition(c, 'Rotatable', 'True', 'fine')],
    [
      'an obstacle that only the Login controller sees',
      (c) => addCondition(c, 'Rotatable', 'Unknown', 'a webhook refuses'),
      /^warning logins .* Rotatable is Unknown \(Why\): a webhook refuses/,
    ],
    ['an obstacle to an earlier spec', (c) => addCondition(c, 'Rotatable', 'False', BLOCK, 0)],
    [
      'an application that broke after a rotation',
      (c) => addCondition(c, 'Degraded', 'True', 'no ready pod'),
      /^warning logins .* Degraded is True \(Why\): no ready pod/,
    ],
    [
      'pods that are locked out, which Ready repeats',
      (c) => {
        const message = 'deployment/web has a pod whose password no longer works'
        setReady(c, 'WaitingForPods', { message, lastTransitionTime: ago(1_800_000) })
        login(c).status.conditions.push({
          ...login(c).status.conditions[0],
          type: 'Degraded',
          status: 'True',
          reason: 'PodsLockedOut',
        })
      },
      /^error logins .* Degraded is True \(PodsLockedOut\): deployment\/web has a pod/,
    ],
    [
      'an outage after a revocation, which hides the warnings and the second remedy',
      (c) => {
        setReady(c, 'Revoked')
        addCondition(c, 'Rotatable', 'Unknown', 'the old password keeps working')
        const degraded = {
          type: 'Degraded',
          status: 'True',
          reason: 'PodsLockedOut',
          message: 'run: mintonce rotate',
        }
        login(c).status.conditions.push({ ...degraded, observedGeneration: 1 })
      },
      /^error logins .* Degraded is True \(PodsLockedOut\): run: mintonce rotate/,
    ],
    [
      'a restarted workload whose new pod is not ready yet',
      (c) =>
        set(login(c).status, {
          restarts: [{ workload: 'deployment/web', wasServing: true, hasReadyPod: false }],
        }),
      /^warning logins .* deployment\/web has no ready pod after a password change.* => kubectl -n shop logs deployment\/web/,
    ],
    [
      'a restarted workload without a ready pod, whose users are unequal',
      (c) => {
        const { status } = login(c)
        status.restarts = [{ workload: 'deployment/web', wasServing: true, hasReadyPod: false }]
        const unequal = {
          type: 'Rotatable',
          status: 'Unknown',
          reason: 'UnequalUsers',
          message: 'Only web-a has',
        }
        status.conditions.push({ ...unequal, observedGeneration: 1 })
      },
      /^error logins .* deployment\/web has no ready pod after a password change.* users are unequal/,
      /^warning logins .* Only web-a has/,
    ],
    [
      'pods that are locked out while they are being replaced',
      (c) => [
        setReady(c, 'WaitingForPods', { lastTransitionTime: ago(5000) }),
        set(login(c).status, { hasLockedOutPods: true }),
      ],
      /^warning logins .* WaitingForPods since/,
    ],
    ['a long overlap', (c) => setReady(c, 'Overlapping')],
    [
      'a wait for sessions within its timeout',
      (c) => [
        set(login(c).spec, { rotation: { sessionTimeoutSeconds: 3600 } }),
        setReady(c, 'WaitingForSessions', { lastTransitionTime: ago(1_800_000) }),
      ],
    ],
    [
      'a wait for sessions that has outlasted its timeout',
      (c) => [
        set(login(c).spec, { rotation: { sessionTimeoutSeconds: 60 } }),
        setReady(c, 'WaitingForSessions', { lastTransitionTime: ago(1_800_000) }),
      ],
      /^warning logins .* WaitingForSessions since/,
    ],
    [
      'a long wait for standbys',
      (c) => [
        set(login(c).spec, { standbyLagSeconds: 3600 }),
        setReady(c, 'WaitingForEngine', { lastTransitionTime: ago(1_800_000) }),
      ],
    ],
  ]))

describe('an account whose Login is gone', () => {
  const ORPHAN =
    /^warning logins credential\/orders.web-a in db: it has a password, minted by ann, but this cluster has no Login shop\/orders\. Unless .* => kubectl revoke -n db orders.web-a && kubectl -n db annotate secret orders.web-a.account \S+deliver-to- #/
  const orphan = (cluster: Cluster) => [mint(cluster), cluster.remove('Login', 'orders')]

  check('knative', [
    ['it is listed, unlike the account that has no password', orphan, ORPHAN],
    ['after a revocation', (c) => [orphan(c), mint(c, undefined, 'Revoke')]],
    [
      'without the permission to list Logins',
      (c) => [mint(c), answerTo(c, /\/logins$/, 403)],
      /^skipped logins .* list logins/,
    ],
  ])

  test("the remedy for an AccountSet's account does not touch the annotation, which the operator keeps", async () => {
    const cluster = createCluster('knative')
    orphan(cluster)
    account(cluster).metadata.labels[`delivery.${PREFIX}account-set`] = 'orders'
    expect(await complaints(cluster)).toContainEqual(
      expect.stringContaining(
        '=> kubectl revoke -n db orders.web-a # then remove any entry for it from AccountSet orders;',
      ),
    )
  })

  test('an entry that keeps the password is named, with the confirmation that its removal needs', async () => {
    const cluster = createCluster('knative')
    orphan(cluster)
    account(cluster).metadata.labels[`delivery.${PREFIX}account-set`] = 'orders'
    addAccountSet(cluster, 'db', {})
    cluster.find('AccountSet', 'orders').spec.accounts = [
      { name: 'jane' },
      { name: 'web', deliverTo: 'shop/orders' },
    ]
    expect(await complaints(cluster)).toContainEqual(
      expect.stringMatching(
        /the entry "web" .* has no Login shop\/orders.* => kubectl revoke .* restore its Login .* credentials.cozystack.io\/confirm a new value/,
      ),
    )
  })

  test.for<Case>([
    ['the Login is in its own namespace', (c) => mint(c)],
    ['the Login is gone', orphan, ORPHAN],
    [
      "the Login's namespace is closed to the user",
      (c) => [mint(c), answerTo(c, /shop\/logins$/, 403)],
      /^skipped logins .* list logins\S+ in namespace shop/,
    ],
  ])('with -n: %s', async ([, change, ...expected]) => {
    const cluster = createCluster('knative')
    change(cluster)
    expect(await complaints(cluster, 'db')).toEqual(expected.map((each) => expect.stringMatching(each)))
  })
})

describe('an account that belongs to a CredentialTemplate', () => {
  const template = (cluster: Cluster) => cluster.find('CredentialTemplate', 'orders.web-a')
  function moveConsentToTemplate(cluster: Cluster): void {
    const owner = { apiVersion: 'cozystack.io/v1alpha1', kind: 'CredentialTemplate', name: 'orders.web-a' }
    cluster.add(object(owner.apiVersion, owner.kind, `db/${owner.name}`))
    template(cluster).metadata.annotations = { [`${PREFIX}deliver-to`]: 'shop/orders' }
    mint(cluster)
    delete account(cluster).metadata.annotations[`${PREFIX}deliver-to`]
    account(cluster).metadata.ownerReferences = [{ ...owner, uid: template(cluster).metadata.uid }]
  }

  check(
    'knative',
    [
      ['the template names the Login', () => undefined],
      [
        'the template names no Login',
        (c) => delete template(c).metadata.annotations,
        /^error logins .* CredentialTemplate "orders.web-a" does not name this Login => add .* to the template/,
      ],
      [
        'the user may not list templates',
        (c) => answerTo(c, /\/credentialtemplates$/, 403),
        /^skipped accounts .* list credentialtemplates.cozystack.io in namespace db/,
      ],
      [
        'the Login is gone',
        (c) => c.remove('Login', 'orders'),
        /^warning logins credential\/orders.web-a in db: .* no Login shop\/orders.* annotate credentialtemplates.cozystack.io orders.web-a \S+deliver-to- #/,
      ],
      [
        'a newer template of the same name does not count',
        (c) => [c.remove('Login', 'orders'), set(template(c).metadata, { uid: 'newer' })],
      ],
    ],
    moveConsentToTemplate,
  )
})

test.each([
  ['Mint', []],
  ['Revoke', [expect.stringMatching(/^warning accounts .* has not applied the revocation yet/)]],
])('a %s that an AccountSet has not applied for a minute', async (operation, expected) => {
  const cluster = createCluster('knative')
  addAccountSet(cluster, 'db', {})
  account(cluster).metadata.labels[`delivery.${PREFIX}account-set`] = 'orders'
  mint(cluster, undefined, operation)
  expect((await complaints(cluster)).filter((line) => line.includes('not applied'))).toEqual(expected)
})
