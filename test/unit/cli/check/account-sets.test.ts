/** What `check` and `doctor` say about AccountSets, and that the examples agree with the manual. */
import { describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { ACCOUNT_SET_LABEL } from '../../../../src/core/labels.ts'
import type { Anything } from '../../../support/kube.ts'
import { codeOf } from '../../../support/pages/code.ts'
import { readObjects, readText } from '../../../support/pages/page.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { answerTo, type Case, check, complaints, follows, login, mint, PREFIX, set } from '../doctor/cases.ts'
import { ago, type Cluster, createCluster, DAY, OPERATOR, object } from '../doctor/cluster.ts'

const FOLDER = 'examples/account-sets'
const readExamples = async (...names: readonly string[]) =>
  (await Promise.all(names.map((name) => readObjects(`${FOLDER}/${name}.yaml`)))).flat()

const ACCOUNT_SET = codeOf('#sets-example')

/** The quick start, with the AccountSet of docs/databases/accountsets.md. */
const EXAMPLE: readonly Anything[] = [
  ...(await readExamples('../getting-started/database')),
  parse(ACCOUNT_SET),
  ...(await readExamples('../getting-started/shop')),
]

describe('the examples', () => {
  test.each([
    [['../getting-started/database', '../getting-started/orders', '../getting-started/shop'], 2],
    [['../wordpress/database', '../wordpress/users', '../wordpress/wordpress'], 2],
    [['../getting-started/shop'], 1],
    [['cloudnative-pg-18'], 2],
    [['mysql'], 2],
    [['mariadb'], 2],
  ])('%j pass the check without a warning', async (names, count) => {
    const { code, stdout, stderr } = await checkObjects(await readExamples(...names))
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    expect(stdout.split('\n')).toEqual(Array(count).fill(expect.stringContaining(': ok: ')))
  })

  test("the page's AccountSet passes the check, and with its Login takes at most 25 lines for an application", async () => {
    expect(await checkObjects(EXAMPLE)).toMatchObject({ code: 0, stderr: '' })
    const [, login = ''] = (await readText('examples/getting-started/shop.yaml')).split('---\n')
    const [withoutPerson = ''] = ACCOUNT_SET.split('    - name: jane')
    expect(`${withoutPerson}${login}`.trim().split('\n').length).toBeLessThanOrEqual(25)
  })
})

/** An entry with `dualPassword`, the account that its Login leaves out, and whether that gets advice. */
const UNLISTED = [
  [{ adopt: true }, 'orders.web-a', false],
  [{ adopt: true }, 'orders.web-b', true],
  [{}, 'orders.web-a', true],
] as const

describe('check', () => {
  /** The parts of the example that a row can change. `web` gets a `role`, because `access` excludes fields that rows set. */
  function copyExample() {
    const objects: Anything[] = structuredClone([...EXAMPLE])
    const find = (kind: string) => objects.findLast((each) => each.kind === kind)
    const accountSet = find('AccountSet')
    const { server, accounts } = accountSet.spec
    accounts[0] = { name: 'web', role: 'app', deliverTo: 'shop/orders' }
    const { credentials } = find('Login').spec
    const [{ valueFrom }] = find('Deployment').spec.template.spec.containers[0].env
    return {
      objects,
      accountSet,
      server,
      accounts,
      web: accounts[0],
      credentials,
      key: valueFrom.secretKeyRef,
    }
  }
  type Row = [text: string, change: (example: ReturnType<typeof copyExample>) => unknown]

  function checkChanged(change: Row[1]) {
    const example = copyExample()
    change(example)
    return checkObjects(example.objects)
  }

  const secret = { kind: 'Secret', metadata: { name: 'orders.jane.account', namespace: 'db' } }
  test.each<Row>([
    ['kind: must be AccountSet', ({ accountSet }) => set(accountSet, { kind: 'Accountset' })],
    [
      'apiVersion: must be delivery.',
      ({ accountSet }) => set(accountSet, { apiVersion: `${PREFIX}v1alpha1` }),
    ],
    ['spec.server.engine: must be one of', ({ server }) => set(server, { engine: 'postgres' })],
    ['spec.server.adminSecret: required', ({ server }) => set(server, { adminSecret: null })],
    ['spec.server.tls.mode: must be one of', ({ server }) => set(server.tls, { mode: 'prefer' })],
    [
      'privileges: "SELCT" is not a privilege',
      ({ server, web }) => [set(server, { engine: 'mysql' }), set(web, { privileges: ['SELCT'] })],
    ],
    ["not for a server's own", ({ server }) => set(server, { database: 'template1', createDatabase: true })],
    [
      "not for a server's own",
      ({ server, web }) => [
        set(server, { database: 'template1' }),
        set(web, { role: undefined, access: 'read' }),
      ],
    ],
    [
      'spec.server.port: must be a whole number from 1 to 65535, without quotes',
      ({ server }) => set(server, { port: '5432' }),
    ],
    ['spec.server.tls: must be a map', ({ server }) => set(server, { tls: true })],
    [
      'spec.accounts[1].maxTTL: must be a duration',
      ({ accounts }) => accounts.splice(1, 9, { name: 'b', maxTTL: '1w' }),
    ],
    ...['2030-06-28', '2030-06-28T17:00:00', '2030-06-28 17:00:00Z', '2030-02-30T17:00:00Z'].map(
      (notAfter): Row => [
        'spec.accounts[1].notAfter: must be a date with a time and a zone, such as 2030-06-28T17:00:00Z',
        ({ accounts }) => accounts.splice(1, 9, { name: 'b', notAfter }),
      ],
    ),
    [
      '[0]: notAfter and deliverTo do not combine',
      ({ web }) => set(web, { notAfter: '2030-06-28T17:00:00Z' }),
    ],
    [
      'spec.accounts[1].maxTTL: must be a duration of at least 10s, in d, h, m and s',
      ({ accounts }) => accounts.splice(1, 9, { name: 'b', maxTTL: 8 }),
    ],
    ['spec.server.database: must be a string: quote it', ({ server }) => set(server, { database: 2026 })],
    [
      'spec.accounts[0].memberOf[1]: is the same as spec.accounts[0].memberOf[0]',
      ({ web }) => set(web, { memberOf: ['a', 'a'] }),
    ],
    [
      'spec.server: owners is only for PostgreSQL',
      ({ server }) => set(server, { engine: 'mysql', owners: ['app'] }),
    ],
    [
      "spec.server.additionalDatabases[1]: must not be one of a server's own",
      ({ server }) => set(server, { additionalDatabases: ['cache', 'template1'] }),
    ],
    [
      'spec.server: additionalDatabases repeats the name in database',
      ({ server }) => set(server, { additionalDatabases: [server.database] }),
    ],
    ['names an account Secret', ({ server }) => set(server, { adminSecret: 'orders-admin.account' })],
    [
      'spec.server.clientTLS.mode: required; use one of verify-full',
      ({ server }) => set(server, { clientTLS: {} }),
    ],
    ['spec.server.clientTLS: must be a map', ({ server }) => set(server, { clientTLS: 'verify-full' })],
    [
      'clientTLS: caSecret needs the mode',
      ({ server }) => set(server, { clientTLS: { mode: 'require', caSecret: 'ca' } }),
    ],
    ['spec.server.tls.ca: unknown field', ({ server }) => set(server.tls, { ca: 'a' })],
    ['spec.accounts[0].maxTtl: unknown field', ({ web }) => set(web, { maxTtl: '1h' })],
    ['spec.accounts[0].memberOf: must be a list', ({ web }) => set(web, { memberOf: 'app' })],
    ['spec.accounts[0].name: must be a name', ({ web }) => set(web, { name: 'Web' })],
    ['spec.accounts[0].users: must be a whole number from 1 to 2', ({ web }) => set(web, { users: 3 })],
    ['deliverTo: must be the NAMESPACE/NAME', ({ web }) => set(web, { deliverTo: 'orders' })],
    [
      '[0]: maxTTL and deliverTo do not combine, because expiry would lock the application out',
      ({ web }) => set(web, { maxTTL: '1h' }),
    ],
    ['spec.accounts: privileges is not for PostgreSQL', ({ web }) => set(web, { privileges: ['ALL'] })],
    ['spec.accounts: role is only for PostgreSQL', ({ server }) => set(server, { engine: 'mariadb' })],
    ['two accounts have the credential "orders.web-a"', ({ accounts }) => accounts.push({ name: 'web-a' })],
    [
      'two accounts have the username "jane"',
      ({ accounts }) => accounts.push({ name: 'b', username: 'jane' }),
    ],
    ['which the operator must create itself', ({ objects }) => objects.push(secret)],
    [
      'does not name this Login: set its deliverTo to shop/orders',
      ({ web }) => set(web, { deliverTo: 'blog/orders' }),
    ],
    [
      'has two users: use orders.web-a and orders.web-b',
      ({ credentials }) => set(credentials, { names: ['orders.web'] }),
    ],
    ['reads the key "url", which this Login does not write', ({ key }) => set(key, { key: 'url' })],
    [
      'reads the key "ca.crt", which this Login does not write',
      ({ server }) => set(server, { tls: { mode: 'require' }, clientTLS: undefined }),
    ],
  ])('rejects: %s', async (text, change) => {
    expect(await checkChanged(change)).toMatchObject({ code: 1, stderr: expect.stringContaining(text) })
  })

  test.each(['read', 'write', 'owner'])('two users with the access %s need no role', async (access) => {
    const { code, stdout } = await checkChanged(({ web }) => set(web, { role: undefined, access }))
    expect([code, stdout.match(/warning.*/g)]).toEqual([0, null])
  })

  test('an existing database, whose owner is adopted alongside a new application, causes no warning', async () => {
    const { code, stdout } = await checkChanged(({ server, accounts, web }) => {
      set(server, { createDatabase: undefined, owners: ['app'], additionalDatabases: ['app_cache'] })
      set(web, { role: undefined, access: 'owner' })
      accounts.splice(1, 9, { name: 'old-app', username: 'app', users: 1, adopt: true })
    })
    expect([code, stdout.match(/warning.*/g)]).toEqual([0, null])
  })

  const TEAM = { name: 'analysts', access: 'read', maxTTL: '8h' }
  const CACHE = { additionalDatabases: ['cache'] }
  const RDS = 'orders.abc123.eu-west-1.rds.amazonaws.com'
  const POOLED = { clientHost: 'pgbouncer', poolerAuth: { user: 'pgbouncer' } }
  const WITH_PRIVILEGES = { accounts: [{ name: 'jane', privileges: ['SELECT'] }] }
  test.each<[server: object, entries: object, ...warnings: string[]]>([
    [{ database: '*', createDatabase: true }, {}, 'database takes "*" for the name of one database'],
    [{ database: 'app, reports' }, { teams: [TEAM] }, 'and not for a pattern or a list'],
    [{ additionalDatabases: ['shop%'] }, { teams: [TEAM] }, 'additionalDatabases takes "shop%"'],
    [{}, { accounts: [{ name: 'jane' }] }, 'account jane has no privileges'],
    [{}, { accounts: [{ name: 'jane', adopt: true }] }],
    [{ database: 'app' }, { accounts: [{ name: 'cdc', users: 2, memberOf: ['app_read'] }] }],
    [
      { database: 'app' },
      { accounts: [{ name: 'cdc', users: 2, memberOf: ['app_read', 'migrations'] }] },
      'account cdc has two users and no role',
    ],
    [{ owners: ['app'] }, { teams: [TEAM] }],
    [{}, { teams: [{ ...TEAM, maxTTL: '3d', notAfter: '2020-06-28T17:00:00.5+02:00' }] }],
    [{ host: RDS, clientHost: 'pgbouncer.db.svc' }, {}, 'set spec.server.poolerAuth'],
    [{ host: RDS, ...POOLED }, {}],
    [{ host: 'orders-rw', clientHost: 'orders-pooler-rw' }, {}],
    [{ host: 'a.postgres.database.azure.com', clientHost: 'a.postgres.database.azure.com:6432' }, {}],
    [{ host: RDS, clientHost: 'orders.proxy-abc123.eu-west-1.rds.amazonaws.com' }, {}, 'is an RDS Proxy'],
    [{ poolerAuth: POOLED.poolerAuth }, {}, "set spec.server.clientHost to PgBouncer's"],
    [POOLED, { accounts: [{ name: 'pgbouncer', adopt: true }] }, "manages PgBouncer's lookup user"],
    [{ owners: ['app'], createDatabase: true }, {}, 'spec.server.owners grants no privileges'],
    [{ owners: ['app', 'pg_database_owner'] }, { teams: [TEAM] }, 'owners has "pg_database_owner"'],
    [CACHE, { accounts: [{ name: 'jane', access: 'read' }] }],
    [CACHE, { accounts: [{ name: 'jane', role: 'app' }] }, 'additionalDatabases grants no privileges'],
    [{ ...CACHE, createDatabase: true }, {}],
    [{ ...CACHE, createDatabase: '$CREATE' }, {}, 'createDatabase still has a placeholder'],
    [{ ...CACHE, engine: 'mysql', createDatabase: true }, WITH_PRIVILEGES, 'privileges hold only in'],
    [
      { ...CACHE, engine: 'mysql' },
      { ...WITH_PRIVILEGES, teams: [TEAM] },
    ],
  ])('prints the expected warnings for the server %j with %j', async (server, entries, ...warnings) => {
    const spec = { server: { engine: 'postgresql', adminSecret: 'admin', ...server }, ...entries }
    const { code, stdout } = await checkObjects([{ ...copyExample().accountSet, spec }])
    expect(code).toBe(0)
    expect(stdout.match(/warning.*/g) ?? []).toEqual(warnings.map((text) => expect.stringContaining(text)))
  })

  test('with clientTLS, the Login writes the key ca.crt', async () => {
    const { stdout } = await checkChanged(({ server }) => set(server, { clientTLS: { mode: 'verify-full' } }))
    expect(stdout).toContain('uri, jdbc-uri, ca.crt')
  })

  test.each<Row>([
    ['account web has two users and no role', ({ web }) => set(web, { role: undefined })],
    [
      'account web: A member of pg_read_all_data can read every database',
      ({ web }) => set(web, { memberOf: ['app_read', 'pg_read_all_data'] }),
    ],
    [
      'account web: A member of pg_execute_server_program can run any program',
      ({ web }) => set(web, { role: 'pg_execute_server_program' }),
    ],
    [
      'account web names Login "shop/orders", which does not list orders.web-b',
      ({ credentials }) => credentials.names.pop(),
    ],
    [
      'account web names Login "shop/orders", which looks in another',
      ({ credentials }) => delete credentials.namespace,
    ],
  ])('warns: %s', async (text, change) => {
    expect(await checkChanged(change)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`warning: ${text}`),
    })
  })

  test.each(UNLISTED)(
    'a Login for %j leaves out %s, and is told to add it: %s',
    async (entry, name, isAdvised) => {
      const { code, stdout } = await checkChanged(({ server, web, credentials }) => {
        set(server, { engine: 'mariadb' })
        set(web, { role: undefined, access: 'owner', dualPassword: true, ...entry })
        credentials.names = credentials.names.filter((each: string) => each !== name)
      })
      expect([code, stdout.includes(`does not list ${name}`)]).toEqual([0, isAdvised])
    },
  )
})

describe('doctor', () => {
  const accountSet = (cluster: Cluster) => cluster.find('AccountSet', 'orders')
  const operator = (cluster: Cluster) => cluster.find('Deployment', 'mintonce-operator')
  /** Restricts the operator to another namespace, and returns a copy of it that serves the AccountSet. */
  function restrictOperator(cluster: Cluster): void {
    operator(cluster).spec.template.spec.containers[0].args.push('--namespace=other')
    for (const role of ['mintonce:operator', 'mintonce:people']) cluster.remove('ClusterRoleBinding', role)
  }
  function splitOperator(cluster: Cluster) {
    const copy = structuredClone(operator(cluster))
    copy.metadata.name = 'mintonce-db-operator'
    copy.spec.template.spec.containers[0].args.push('--namespace=db')
    restrictOperator(cluster)
    cluster.add(copy)
    return cluster.find('Deployment', 'mintonce-db-operator')
  }
  const setReady = (cluster: Cluster, reason: string, since: number) =>
    set(accountSet(cluster).status.conditions[0], {
      status: 'False',
      reason,
      message: 'why',
      lastTransitionTime: ago(since),
    })

  /** The accounts of examples/logins come from the example's AccountSet instead, and one has a password. */
  function useAccountSet(cluster: Cluster): void {
    const users = ['web-a', 'web-b'].map((name) => ({
      credential: `orders.${name}`,
      secretVersion: '7',
      state: 'Applied',
    }))
    const status = { users, conditions: [{ type: 'Ready', status: 'True', observedGeneration: 1 }] }
    cluster.remove('Cluster', 'orders')
    cluster.add(...OPERATOR, { ...EXAMPLE.find(({ kind }) => kind === 'AccountSet'), status })
    for (const { credential } of users) {
      const { metadata } = cluster.find('Secret', `${credential}.account`)
      set(metadata, {
        resourceVersion: '7',
        labels: { [`${PREFIX}account`]: 'true', [ACCOUNT_SET_LABEL]: 'orders' },
      })
    }
    cluster.add(object('v1', 'Service', 'db/pgbouncer'))
    mint(cluster)
  }

  const cases: readonly Case[] = [
    ['all is well', () => undefined],
    [
      'another database in the namespace has a user of the same name',
      (cluster) =>
        cluster.add({
          apiVersion: 'postgresql.cnpg.io/v1',
          kind: 'Cluster',
          metadata: { name: 'reports', namespace: 'db' },
          spec: {
            managed: { roles: [{ name: 'web-a', login: true, passwordSecret: { name: 'reports-web' } }] },
          },
        }),
    ],
    [
      'the operator is missing',
      (cluster) => cluster.remove('Deployment', 'mintonce-operator'),
      /^error account-sets deployment\/mintonce-operator: is missing.* => kubectl apply -k deploy\/operator/,
    ],
    [
      'the operator serves another namespace',
      restrictOperator,
      /^error account-sets .* does not serve the AccountSets in namespace db => add --namespace=db/,
    ],
    ['a copy of the operator serves the namespace', splitOperator],
    [
      'that copy does not run',
      (cluster) => set(splitOperator(cluster).spec, { replicas: 0 }),
      /^error operator deployment\/mintonce-db-operator: is scaled to 0 .*--replicas=1/,
    ],
    [
      'the operator has never run',
      (cluster) => [set(operator(cluster).spec, { replicas: 0 }), delete accountSet(cluster).status],
      /^error operator deployment\/mintonce-operator: is scaled to 0 .*--replicas=1/,
      follows('account-sets', 'operator'),
    ],
    [
      'a policy is missing',
      (cluster) => cluster.remove('ValidatingAdmissionPolicy', 'mintonce-operator-authors'),
      /^error policies .*authors: is missing, so an AccountSet's author .* => kubectl apply -f deploy\/operator\//,
    ],
    [
      'mintonce may not read AccountSets',
      (cluster) =>
        set(cluster, {
          allows: (name: string, { resource }: Anything) => name !== 'nobody' && resource !== 'accountsets',
        }),
      /^error account-sets namespace\/db: mintonce may not list the AccountSets/,
    ],
    [
      'a server is starting',
      (cluster) => setReady(cluster, 'Unreachable', 60_000),
      /^warning account-sets accountset\/orders in db: Unreachable since .*: why/,
    ],
    [
      'a server stays down',
      (cluster) => setReady(cluster, 'Unreachable', DAY),
      /^error account-sets .*: why/,
    ],
    [
      'a password is rejected',
      (cluster) => {
        setReady(cluster, 'UserFailed', 0)
        set(accountSet(cluster).status.users[0], { state: 'Failed', message: 'run GRANT' })
      },
      /^error accounts credential\/orders.web-a in db: .*AccountSet orders reports: run GRANT/,
      /^error account-sets .*UserFailed/,
    ],
    [
      'a user has a warning',
      (cluster) => set(accountSet(cluster).status.users[0], { warnings: ['app can log in'] }),
      /^warning account-sets accountset\/orders in db: orders.web-a: app can log in/,
    ],
    [
      'the operator keeps repairing a user',
      (cluster) =>
        accountSet(cluster).status.conditions.push({
          type: 'RepeatedRepairs',
          status: 'True',
          message: 'Stop the second writer.',
          lastTransitionTime: '2030-01-01T00:00:00Z',
        }),
      /^warning account-sets .*: something keeps changing its users since 2030.* => Stop the second writer\.$/,
    ],
    [
      'users without an entry can log in',
      (cluster) =>
        set(accountSet(cluster).status, {
          strayUsers: [
            { username: 'joe', message: 'add its entry' },
            { username: 'a\n\u202eb', message: 'run \u001b[2J', state: 'Failed' },
          ],
        }),
      /^warning account-sets accountset\/orders in db: its user "joe" can still log in.* => add its entry$/,
      /^warning account-sets .*: its user "a\\n\ufffdb" can still log in.* => run \ufffd\[2J$/,
    ],
    [
      'CloudNativePG manages the admin user',
      (cluster) =>
        cluster.add({
          apiVersion: 'postgresql.cnpg.io/v1',
          kind: 'Cluster',
          metadata: { name: 'orders', namespace: 'db' },
          spec: { managed: { roles: [{ name: 'mintonce', passwordSecret: { name: 'orders-admin' } }] } },
        }),
      /^warning account-sets .* is a managed role of Cluster "orders".* => remove the role from managed.roles/,
    ],
    [
      'an account has no role',
      (cluster) => delete accountSet(cluster).spec.accounts[0].access,
      /^warning account-sets .* two users and no role.* => set role/,
    ],
    [
      'the AccountSet is gone',
      (cluster) => cluster.remove('AccountSet', 'orders'),
      /^warning account-sets accountset\/orders in db: is gone/,
    ],
    [
      'you may not list AccountSets',
      (cluster) => answerTo(cluster, /\/accountsets$/, 403),
      /^skipped account-sets your permissions: you may not list accountsets/,
    ],
  ]
  check('apiserver', cases, useAccountSet)

  test.each(UNLISTED)(
    'a Login for %j leaves out %s, and is told to add it: %s',
    async (entry, name, isAdvised) => {
      const cluster = createCluster('apiserver')
      useAccountSet(cluster)
      const { server, accounts } = accountSet(cluster).spec
      set(server, { engine: 'mariadb' })
      set(accounts[0], { dualPassword: true, ...entry })
      const { credentials } = login(cluster).spec
      credentials.names = credentials.names.filter((each: string) => each !== name)
      expect((await complaints(cluster)).join('\n').includes('does not list')).toBe(isAdvised)
    },
  )

  test.each([
    [{ count: 0 }, '0'],
    [{ count: 2, names: ['app', 'postgres'] }, '2 ("app", "postgres")'],
    [{ count: 23, names: ['app', 'postgres'] }, '23 ("app", "postgres", and 21 more)'],
    [{ count: 1, names: ['a", "b\n\u001b\u009b\u202e'] }, '1 ("a\\", \\"b\\n\\u001b\ufffd\ufffd")'],
  ])('the other users %j are listed, and are not a warning', async (otherUsers, text) => {
    const cluster = createCluster('apiserver')
    useAccountSet(cluster)
    set(accountSet(cluster).status, { otherUsers })
    const findings = await cluster.examine()
    const objects = ['AccountSets: 1', `accountset/orders in db, other users that can log in: ${text}`]
    expect(findings.filter(({ check }) => check === 'account-sets')).toEqual(
      objects.map((object) => ({
        check: 'account-sets',
        level: 'ok',
        object,
        reason: '',
        problem: '',
        remedy: '',
      })),
    )
  })

  test('names the users of an AccountSet that is gone', async () => {
    const cluster = createCluster('apiserver')
    useAccountSet(cluster)
    set(accountSet(cluster).status, {
      otherUsers: { count: 1, orphaned: [{ name: 'web', accountSet: 'db/old' }] },
    })
    expect(await cluster.examine()).toContainEqual(
      expect.objectContaining({ object: expect.stringMatching(/of AccountSet "db\/old".*: "web"$/) }),
    )
  })
})

describe('check of dualPassword', () => {
  const manifests = parseAllDocuments(`
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: {name: mariadb, namespace: db}
spec:
  server: {engine: mariadb, adminSecret: mariadb-admin, host: mariadb, database: blog}
  accounts:
    - {name: web, username: wordpress, access: owner, deliverTo: shop/blog, dualPassword: true}
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: {name: blog, namespace: shop}
spec:
  credentials: {namespace: db, names: [mariadb.web-a, mariadb.web-b]}
`)
  const checkWith = (server: object, account: object) => {
    const [accountSet, login] = manifests.map((document) => document.toJS())
    Object.assign(accountSet.spec.server, server)
    Object.assign(accountSet.spec.accounts[0], account)
    return checkObjects([accountSet, login])
  }

  test('a valid entry passes without a warning', async () => {
    expect(await checkWith({}, { adopt: true })).toMatchObject({ code: 0, stderr: '' })
  })

  test.each([
    [{ engine: 'postgresql' }, {}, 'dualPassword is not for PostgreSQL'],
    [{}, { users: 1 }, 'dualPassword means one user with two passwords'],
  ])('%j %j is rejected', async (server, account, message) => {
    const { code, stdout, stderr } = await checkWith(server, account)
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining(message)])
  })
})
