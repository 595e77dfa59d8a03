import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { apply, get, kubectl, patch, retry, retryAndReport } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { command } from '../../support/processes/command.ts'
import { withReadmeCluster } from '../states.ts'

const apiVersion = 'postgresql.cnpg.io/v1'
const labels = { test: 'role-settings' }
const PAST = { validUntil: '2001-01-01T00:00:00Z' }

/** A name that starts with `dr-` is a DatabaseRole. */
const GOOD = {
  plain: {},
  future: { validUntil: '2999-01-01T00:00:00Z' },
  limited: { connectionLimit: 5 },
  admin: { superuser: true, connectionLimit: 0 },
  'dr-plain': {},
  'dr-limit': {},
}
/** The operator applies these passwords, and PostgreSQL refuses them: the settings, our words, and PostgreSQL's. */
const LOCKED_OUT = [
  ['unset', { login: undefined }, 'set login: true', 'not permitted to log in'],
  ['nologin', { login: false }, 'set login: true', 'not permitted to log in'],
  ['expired', PAST, 'validUntil', 'authentication failed'],
  ['zero', { connectionLimit: 0 }, 'connectionLimit is 0', 'too many connections'],
  ['rejected', {}, 'postgresql.pg_hba', 'pg_hba.conf rejects'],
  ['dr-unset', { login: undefined }, 'set login: true', 'not permitted to log in'],
  ['dr-expired', PAST, 'validUntil', 'authentication failed'],
] as const
const NOT_CREATED = [
  ['dropped', { ensure: 'absent' }, 'ensure: absent'],
  ['renamed', { name: 'other' }, 'is for the user "other"'],
  ['member', { inRoles: ['missing'] }, 'role "missing" does not exist'],
] as const
const ROWS = [...Object.entries(GOOD), ...LOCKED_OUT, ...NOT_CREATED]

const role = (name: string, settings: object = {}) => ({
  name,
  login: true,
  passwordSecret: { name: `${name}.account` },
  ...settings,
})
const databaseRole = (spec: ReturnType<typeof role>) => ({
  apiVersion,
  kind: 'DatabaseRole',
  metadata: { name: spec.name, labels },
  spec: { ...spec, cluster: { name: 'settings' } },
})
const secret = (username: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    name: `${username}.account`,
    labels: { ...labels, 'credentials.cozystack.io/account': 'true', 'cnpg.io/reload': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
  },
  stringData: { username },
})
const { managed = [], separate = [] } = Object.groupBy(
  ROWS.map(([name, settings]) => role(name, settings)),
  ({ name }) => (name.startsWith('dr-') ? 'separate' : 'managed'),
)
const CLUSTER = {
  apiVersion,
  kind: 'Cluster',
  metadata: { name: 'settings', labels },
  spec: {
    instances: 1,
    imageName: IMAGES.postgres,
    storage: { size: '1Gi' },
    bootstrap: { initdb: { secret: { name: 'app.account' } } },
    superuserSecret: { name: 'postgres.account' },
    postgresql: { pg_hba: ['host all rejected all reject'] },
    managed: { roles: managed },
  },
}

let host = ''
const plugin = (verb: string, ...args: readonly string[]) => command(`kubectl-${verb}`, args)
const change = (spec: object) => patch('cluster settings', { spec })

/** The answers to first logins that failed. `retry` would hide an assertion. */
const refusedLogins: string[] = []
afterEach(() => expect(refusedLogins.splice(0)).toEqual([]))

/** Mints, and logs in at once. Whatever the setting, exit code 0 promises that this works. */
async function mint(user: string, wait: string) {
  const { code, stdout, stderr } = await plugin('mint', user, '-o', 'password', `--wait=${wait}`)
  const logIn = async () => {
    const psql = await command('psql', [
      `host=${host} user=${user} dbname=app password=${stdout.trim()} connect_timeout=20`,
      '-Atc',
      'select user',
    ])
    return (psql.stdout + psql.stderr).trim()
  }
  if (code === 0) {
    const answer = await logIn()
    if (answer !== user) refusedLogins.push(`${user}: ${answer}`)
  }
  return { code, stderr, logIn }
}
const succeeds = async (user: string) => expect(await mint(user, '2m')).toMatchObject({ code: 0 })
/** On a busy machine, a short wait can end before its first read. */
const endsWith = (code: number, user: string, words: string) =>
  retryAndReport(async () => {
    const minted = await mint(user, '2s')
    expect(minted).toMatchObject({ code, stderr: expect.stringContaining(words) })
    return minted.logIn
  })
const answers = (logIn: () => Promise<string>, words: string | RegExp) =>
  retry(async () => expect(await logIn()).toMatch(words))

beforeAll(async () => {
  await withReadmeCluster()
  await apply(['app', 'postgres', ...ROWS.map(([name]) => name)].map(secret))
  await plugin('mint', 'app')
  await apply([CLUSTER])
  await kubectl('wait --for=condition=Ready --timeout=5m cluster/settings')
  await apply(separate.map(databaseRole))
  host = (await get('pod settings-1')).status.podIP
})
afterAll(() => kubectl('delete --wait=false databaseroles,clusters,secrets -l test=role-settings'))

// Each row has its own role, so the rows can wait for the operator together.
test.concurrent.each(Object.keys(GOOD))('%s: --wait succeeds, and the first login works', succeeds)

test.concurrent.each(LOCKED_OUT)(
  '%s: --wait names the field, and a revocation is applied',
  async (user, _, ours, theirs) => {
    await answers(await endsWith(8, user, ours), theirs)
    expect(await plugin('revoke', user, '--wait=2m')).toMatchObject({ code: 0 })
  },
)

test.concurrent.each(NOT_CREATED)(
  '%s: --wait explains why the role does not exist',
  async (user, _, words) => {
    await answers(await endsWith(8, user, words), 'authentication failed')
  },
)

test('detects a setting that is added later', async () => {
  await patch('databaserole dr-limit', { spec: { connectionLimit: 0 } })
  await answers(await endsWith(8, 'dr-limit', 'connectionLimit is 0'), 'too many connections')
})

test('the operator rejects disablePassword together with a Secret', async () => {
  const disabled = role('disabled', { disablePassword: true })
  await expect(change({ managed: { roles: [disabled] } })).rejects.toThrow('sets and disables')
  await expect(apply([databaseRole(disabled)])).rejects.toThrow('mutually exclusive')
})

test('initdb.secret works, and is reported once the owner is a managed role', async () => {
  await answers(await endsWith(9, 'app', 'bootstrap.initdb.secret'), /^app$/)
  await change({ managed: { roles: [...managed, role('app')] } })
  await succeeds('app')
})

test('superuserSecret works only with enableSuperuserAccess, and is not reported', async () => {
  await answers(await endsWith(8, 'postgres', 'enableSuperuserAccess'), 'authentication failed')
  await change({ enableSuperuserAccess: true })
  await answers(await endsWith(9, 'postgres', 'superuserSecret'), /^postgres$/)
})

test.each([
  ['fenced', 'cnpg.io/fencedInstances=["settings-1"]'],
  ['hibernated', 'cnpg.io/hibernation=on'],
])('reports that a Cluster is %s', async (state, annotation) => {
  await kubectl(`annotate cluster settings ${annotation}`)
  await Promise.all(['plain', 'dr-plain'].map((user) => endsWith(8, user, `Cluster settings is ${state}`)))
})
