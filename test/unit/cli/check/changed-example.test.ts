/** Each row changes examples/logins, and lists everything that `check` then says besides "ok". */
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Anything } from '../../../support/kube.ts'
import { codeOf } from '../../../support/pages/code.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import {
  CRON_JOB,
  FIXED_USERNAME,
  KNATIVE,
  ON_DELETE,
  ownedBy,
  POOLER,
  READS_A_COPY,
  workload,
} from './applications.ts'

const EXAMPLE = (
  await Promise.all(['database', 'shop'].map((name) => readObjects(`examples/logins/${name}.yaml`)))
).flat()

function openExample() {
  const objects: Anything[] = structuredClone(EXAMPLE)
  const find = (kind: string) => objects.find((each) => each.kind === kind)
  const [cluster, login] = [find('Cluster'), find('Login')]
  const remove = (kind: string) => objects.splice(objects.indexOf(find(kind)), 1)
  return {
    objects,
    cluster,
    login,
    roles: cluster.spec.managed.roles,
    remove,
    add: (...more: readonly object[]) => objects.push(...more),
    /** Replaces the Deployment. */
    run: (...more: readonly object[]) => [remove('Deployment'), objects.push(...more)],
    setData: (data: object) => [set(login.spec.secret, { data }), remove('Deployment')],
    setSql: (...postInitSQL: readonly string[]) => set(cluster.spec.bootstrap.initdb, { postInitSQL }),
  }
}
type Example = ReturnType<typeof openExample>
type Row = readonly [string, (example: Example) => unknown, ...RegExp[]]

const set = Object.assign

const check = (rows: readonly Row[]) =>
  test.for(rows)('%s', async ([, change, ...expected]) => {
    const example = openExample()
    change(example)
    const { code, stdout, stderr } = await checkObjects(example.objects)
    const problems = stderr.split('\n').flatMap((line) => (line ? `problem ${line}` : []))
    const warnings = stdout.match(/.*: warning: .*/g) ?? []
    expect([...problems, ...warnings]).toEqual(expected.map((each) => expect.stringMatching(each)))
    expect(code).toBe(problems.length > 0 ? 1 : 0)
  })

const databaseRole = (spec: object, namespace = 'db') => ({
  apiVersion: 'postgresql.cnpg.io/v1',
  kind: 'DatabaseRole',
  metadata: { name: 'role', namespace },
  spec: { cluster: { name: 'orders' }, ...spec },
})
const member = (account: string, role: string) =>
  new RegExp(
    `${account}.account": warning: .* member of the role "${role}", which can log in.*using-cloudnativepg.md`,
  )
const BOTH_IN_APP = [member('web-a', 'app'), member('web-b', 'app')]

describe('a member of a role that can log in', () =>
  check([
    ['the example', () => undefined],
    ['the owner has no entry', (e) => e.roles.pop(), ...BOTH_IN_APP],
    ['the owner has login: true', (e) => set(e.roles[2], { login: true }), ...BOTH_IN_APP],
    ['an entry without login', (e) => delete e.roles[2].login],
    ['a DatabaseRole locks the owner', (e) => e.add(databaseRole(e.roles.pop()))],
    ['it does so in another namespace', (e) => e.add(databaseRole(e.roles.pop(), 'test')), ...BOTH_IN_APP],
    [
      'another role is the owner',
      (e) => [e.roles.pop(), set(e.cluster.spec.bootstrap.initdb, { owner: 'shop' })],
    ],
    ['the other account', (e) => e.roles[1].inRoles.push('web-a'), member('web-b', 'web-a')],
    ['postgres', (e) => e.roles[0].inRoles.push('postgres'), member('web-a', 'postgres')],
    [
      'through a group, from a DatabaseRole',
      (e) => {
        e.roles.push({ name: 'team', inRoles: ['jane'] }, { name: 'jane', login: true })
        e.add(databaseRole({ ...e.roles.shift(), inRoles: ['app', 'team'] }))
      },
      /web-a.account": warning: passwordSecret of DatabaseRole "role" is for a member of the role "jane"/,
    ],
    [
      'a role that is dropped',
      (e) => [e.roles[0].inRoles.push('old'), e.roles.push({ name: 'old', login: true, ensure: 'absent' })],
    ],
    [
      'a cycle of groups',
      (e) => [set(e.roles[2], { inRoles: ['a'] }), e.roles.push({ name: 'a', inRoles: ['app'] })],
    ],
  ]))

const uri = (host: string, query = '') => `postgresql://{username}:{password}@${host}/app${query}`
const OPTIONS = '?options=-c%20role%3Dapp'
const NO_ROLE =
  /warning: no manifest shows .*: run ALTER ROLE "web-a" SET role = "app"; ALTER ROLE "web-b" SET role = "app" \(docs\/databases\/using-cloudnativepg.md\)$/
const DROPPED = /^problem .* Pooler "orders-pool" silently drops.*: remove that option, and run ALTER ROLE/
const script = (text: string, namespace = 'db') => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'sql', namespace },
  data: { text },
})
const ROLE_IS_SET = parse(codeOf('#roles-set-by-hand')).metadata
const roleSetFor = (users: string) => ({
  annotations: { 'delivery.credentials.cozystack.io/role-set-for': users },
})
const FOR_ITSELF = 'psql -c "alter role current_user set role to app"'
const pooled = (data: object) => (e: Example) => [e.setSql(), e.add(POOLER), e.setData(data)]

describe('the owner of new tables', () =>
  check([
    ['nothing sets the role', (e) => e.setSql(), NO_ROLE],
    ['separate keys', (e) => [e.setSql(), e.setData({})], NO_ROLE],
    [
      'only one account has it',
      (e) => e.setSql('ALTER USER "web-a" IN DATABASE app SET ROLE TO app'),
      /run ALTER ROLE "web-b" SET role = "app" \(/,
    ],
    ["the manual's annotation", (e) => [e.setSql(), set(e.login.metadata, ROLE_IS_SET)]],
    [
      'an annotation that names only one of the users',
      (e) => [e.setSql(), set(e.login.metadata, roleSetFor('web, web-a'))],
      /run ALTER ROLE "web-b" SET role = "app" \(/,
    ],
    ['another setting', (e) => e.setSql('ALTER ROLE ALL SET search_path = app'), NO_ROLE],
    ['a loop in SQL', (e) => e.setSql(`SELECT format('ALTER ROLE %I SET role = app', name) FROM accounts`)],
    [
      "only another Cluster's SQL",
      (e) => {
        e.add({
          ...e.cluster,
          metadata: { name: 'other', namespace: 'db' },
          spec: { bootstrap: structuredClone(e.cluster.spec.bootstrap) },
        })
        e.setSql()
      },
      NO_ROLE,
    ],
    ['a ConfigMap', (e) => [e.setSql(), e.add(script('ALTER ROLE :"account" SET role = app;'))]],
    ['a ConfigMap in another namespace', (e) => [e.setSql(), e.add(script(FOR_ITSELF, 'test'))], NO_ROLE],
    [
      'the application, for itself',
      (e) => [
        e.setSql(),
        e.add(
          workload('batch/v1', 'Job', {
            args: [FOR_ITSELF],
            envFrom: [{ secretRef: { name: 'orders-login' } }],
          }),
        ),
      ],
    ],
    [
      'another application, for itself',
      (e) => [e.setSql(), e.add(workload('batch/v1', 'Job', { args: [FOR_ITSELF] }))],
      NO_ROLE,
    ],
    [
      'a name that needs quoting',
      (e) => {
        e.roles[0].name = 'a"; --'
        e.objects.find(({ kind }) => kind === 'Secret').stringData.username = 'a"; --'
      },
      /run ALTER ROLE "a""; --" SET role/,
    ],
    ['options on a direct connection', pooled({ URL: uri('orders-rw.db', OPTIONS) })],
    ['PGOPTIONS on a direct connection', pooled({ PGHOST: 'orders-rw.db', PGOPTIONS: '-c role=app' })],
    [
      'options in only one of two URIs',
      pooled({ A: uri('orders-rw.db', OPTIONS), B: uri('orders-rw.db') }),
      NO_ROLE,
    ],
    ['options through a Pooler', pooled({ URL: uri('orders-pool.db', OPTIONS) }), DROPPED],
    [
      'JDBC through a Pooler',
      pooled({ URL: `jdbc:postgresql://orders-pool.db.svc.cluster.local:5432/app${OPTIONS}` }),
      DROPPED,
    ],
    ['a connection string', pooled({ DSN: "host=orders-pool.db options='-c role=app'" }), DROPPED],
    ['PGOPTIONS with PGHOST', pooled({ PGHOST: 'orders-pool.db', PGOPTIONS: '-c role=app' }), DROPPED],
    ['PGOPTIONS with a URI', pooled({ URL: uri('orders-pool.db'), PGOPTIONS: '--role=app' }), DROPPED],
    ["a host of the Pooler's name in the Login's namespace", pooled({ URL: uri('orders-pool', OPTIONS) })],
    ["a host of the Pooler's name outside", pooled({ URL: uri('orders-pool.db.example.org', OPTIONS) })],
    [
      'a Pooler, and the role in the database',
      (e) => [e.add(POOLER), e.setData({ URL: uri('orders-pool.db') })],
    ],
    [
      'options through a Pooler that do no harm',
      (e) => [e.add(POOLER), e.setData({ URL: uri('orders-pool.db', OPTIONS) })],
      /warning: .* silently drops: remove that option, since the database sets the role/,
    ],
  ]))

const FIXED = 'deployment/web takes the password from the Secret but not the username'
const fixedWith = (rotation: object) => (e: Example) => [
  e.run(FIXED_USERNAME),
  set(e.login.spec, { rotation }),
]

describe('rotation obstacles', () =>
  check([
    ['a fixed username', (e) => e.run(FIXED_USERNAME), new RegExp(`^problem .*${FIXED}`)],
    ['without a schedule', fixedWith({}), new RegExp(`warning: ${FIXED}`)],
    [
      'with a suspended schedule',
      fixedWith({ schedule: '@daily', suspend: true }),
      new RegExp(`warning: ${FIXED}`),
    ],
    [
      'with the one account that the message asks for',
      (e) => [
        e.run(FIXED_USERNAME),
        e.login.spec.credentials.names.pop(),
        e.roles.splice(1, 1),
        e.objects.splice(2, 1),
      ],
      /warning: .* only one account, .*: choose a quiet time/,
    ],
    ['with skipChecks', fixedWith({ schedule: '@daily', skipChecks: true })],
    [
      'a copy of the Secret',
      (e) => e.run(READS_A_COPY),
      /warning: no pod, workload or CronJob reads the password from Secret orders-login/,
    ],
    [
      'no workload in the input',
      (e) => e.run({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' } }),
    ],
    ['a CronJob', (e) => e.run(CRON_JOB)],
    ['OnDelete', (e) => e.run(ON_DELETE), /warning: statefulset\/web has the update strategy OnDelete/],
    ['Knative', (e) => e.run(KNATIVE), /warning: ksvc\/web belongs to Knative/],
    ['a ReplicaSet that was read from a cluster', (e) => e.add(ownedBy('Deployment', 'ReplicaSet', 'web-1'))],
  ]))
