/** What `check` and `doctor` say about teams. */
import { describe, expect, test } from 'vitest'
import { ACCOUNT_SET_LABEL } from '../../../../src/core/labels.ts'
import { namePerson } from '../../../../src/credentials/team/names.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import type { Anything } from '../../../support/kube.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { login } from '../../../support/samples/login-cases.ts'
import { type Case, check, PREFIX, set } from '../doctor/cases.ts'
import { type Cluster, OPERATOR } from '../doctor/cluster.ts'

const accountSet = (team: object = {}, server: object = {}) => ({
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { name: 'reports', namespace: 'db' },
  spec: {
    server: { engine: 'postgresql', adminSecret: 'admin', ...server },
    teams: [{ name: 'analysts', access: 'read', maxTTL: '8h', requireReason: true, ...team }],
  },
})

/** As it is read from a cluster. */
const storedSecret = (credential: string, annotations: Record<string, string>, more: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${credential}.account`,
    namespace: 'db',
    uid: credential,
    resourceVersion: '7',
    labels: { [`${PREFIX}account`]: 'true', [ACCOUNT_SET_LABEL]: 'reports', [`${PREFIX}team`]: 'analysts' },
    annotations: Object.fromEntries(
      Object.entries({ 'max-ttl': '8h', 'require-reason': 'true', ...annotations }).map(([key, value]) => [
        PREFIX + key,
        value,
      ]),
    ),
  },
  ...more,
})

const teamSecret = () =>
  storedSecret(
    'reports.analysts',
    { 'team-owner': 'db/reports', 'team-format': 'scram-sha-256' },
    { type: 'Opaque' },
  )

const JANE = namePerson({ set: 'reports', name: 'analysts', owner: 'db/reports' }, 'jane')
const personSecret = () =>
  storedSecret(
    JANE.credential,
    { person: 'jane', format: 'scram-sha-256' },
    { type: 'kubernetes.io/basic-auth', data: { username: btoa(JANE.username) } },
  )

describe('check', () => {
  test("lists a team's Credential, and accepts a Role for it", async () => {
    const role = {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      metadata: { name: 'analysts', namespace: 'db' },
      rules: [{ resources: ['credentials/mint'], resourceNames: ['reports.analysts'], verbs: ['create'] }],
    }
    expect(await checkObjects([accountSet(), role])).toEqual({
      code: 0,
      stdout: '0: AccountSet "reports": ok: postgresql, credentials reports.analysts (team)',
      stderr: '',
    })
  })

  test('accepts the Secrets of a team and of a person, as a cluster has them', async () => {
    const { code, stdout } = await checkObjects([accountSet(), teamSecret(), personSecret()])
    expect([code, ...stdout.split('\n')]).toEqual([0, ...Array(3).fill(expect.stringContaining(': ok: '))])
  })

  const loginFor = (name: string) => login({ credentials: { namespace: 'db', names: [name] } })
  const manifest = { kind: 'Secret', metadata: { name: 'reports.analysts.account' } }
  test.each<[string, ...object[]]>([
    ['reports.analysts belongs to a team', loginFor('reports.analysts'), accountSet()],
    ['reports.analysts belongs to a team', loginFor('reports.analysts'), teamSecret()],
    [`${JANE.credential} belongs to a team`, loginFor(JANE.credential), personSecret()],
    ['spec.teams[0].maxTTL: required', accountSet({ maxTTL: undefined })],
    [
      '"SELCT" is not a privilege',
      accountSet({ access: undefined, privileges: ['SELCT'] }, { engine: 'mysql' }),
    ],
    ["not for a server's own", accountSet({}, { database: 'template1' })],
    ['which the operator must create itself', accountSet(), manifest],
  ])('rejects: %s', async (text, ...objects) => {
    expect(await checkObjects(objects)).toMatchObject({ code: 1, stderr: expect.stringContaining(text) })
  })

  test('warns of a team without privileges', async () => {
    const { stdout } = await checkObjects([accountSet({ access: undefined })])
    expect(stdout).toContain('warning: team analysts has no privileges')
  })

  test('warns of a broad role', async () => {
    const { stdout } = await checkObjects([accountSet({ memberOf: ['pg_read_all_data'] })])
    expect(stdout).toContain('warning: team analysts: A member of pg_read_all_data')
  })
})

describe('doctor', () => {
  function addTeam(cluster: Cluster): void {
    const team = { name: 'analysts', credential: 'reports.analysts', secretVersion: '7', state: 'Applied' }
    const status = {
      teams: [{ ...team, people: 1, appliedVersions: '7' }],
      conditions: [{ type: 'Ready', status: 'True', observedGeneration: 1 }],
    }
    cluster.add(...OPERATOR, { ...accountSet(), status }, teamSecret(), personSecret())
  }
  const statusOf = (cluster: Cluster) => cluster.find('AccountSet', 'reports').status
  const denyCreation = (cluster: Cluster) =>
    set(cluster, {
      allows: (name: string, { verb, resource }: Anything) =>
        name !== 'nobody' && `${verb} ${resource}` !== 'create secrets',
    })
  const removeRoleForPeople = (cluster: Cluster) => {
    cluster.remove('ClusterRole', 'mintonce:people')
    denyCreation(cluster)
  }

  const cases: readonly Case[] = [
    ['all is well', () => undefined],
    [
      'the role for people is not bound',
      denyCreation,
      /^error account-sets namespace\/db: it has teams, .* => kubectl -n db create rolebinding mintonce:people /,
    ],
    [
      'the role for people is missing',
      removeRoleForPeople,
      /^error account-sets namespace\/db: it has teams, .* => kubectl apply -f deploy\/operator\/people.yaml$/,
    ],
    [
      'the permission to create has lost its policy',
      (cluster) => cluster.remove('ValidatingAdmissionPolicy', 'mintonce-people'),
      /^error policies .*\/mintonce-people: is missing, .* => kubectl apply -f deploy\/operator\/people.yaml$/,
    ],
    [
      'a team has a warning',
      (cluster) => set(statusOf(cluster).teams[0], { warnings: ['a trust rule'] }),
      /^warning account-sets accountset\/reports in db: reports.analysts: a trust rule/,
    ],
    [
      'the database rejects one person, which leaves the AccountSet ready',
      (cluster) =>
        set(statusOf(cluster).teams[0], {
          appliedVersions: undefined,
          unapplied: [{ credential: JANE.credential, secretVersion: '7', state: 'Failed', message: 'why' }],
        }),
      /^error accounts credential\/reports.analysts.jane-\w+ in db: the password is not applied: .*why/,
    ],
  ]
  check('apiserver', cases, addTeam)
})
