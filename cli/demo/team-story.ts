/**
 * The scenario from the README, in which team members get their own passwords. Its output matches that of the kubectl
 * plugins.
 */
import { type Answer, createClient, type Issued, type Minted } from '../../src/client/client.ts'
import { namePerson } from '../../src/credentials/team/names.ts'
import { renderText } from '../kubectl/output.ts'
import { group } from '../sandbox/example.ts'
import { teamSecret } from '../sandbox/team.ts'
import { formatColumns } from '../shared/columns.ts'
import { definitionStep } from './definition-step.ts'
import {
  check,
  checkFailureCode,
  checkRejection,
  checkRevoked,
  checkVerifier,
  type DemoStep,
  hasOrigin,
  PASSWORD,
  type Problem,
  readStored,
  type Stage,
  type Story,
  showStored,
} from './story.ts'
import { withTranscript } from './transcript.ts'

const NAMESPACE = 'db'
const ANALYSTS = { set: 'orders', name: 'analysts', owner: 'db/orders' } as const
const TEAM = { namespace: NAMESPACE, name: 'orders.analysts' } as const
const RBAC = 'rbac.authorization.k8s.io'
/**
 * The columns of the auditor's kubectl command. They use `history[*]`, because kubectl fails on `history[0]` if any
 * Credential has an empty history, as a team's has.
 */
const REVIEW_COLUMNS =
  'USER:.spec.user,PERSON:.spec.person,UNTIL:.status.password.expiresAt,REASON:.status.history[*].reason'

const PEOPLE = {
  jane: { username: 'jane@example.org', groups: ['analysts'] },
  li: { username: 'li@example.org', groups: ['analysts'] },
  mallory: { username: 'mallory@example.com', groups: [] },
  auditor: { username: 'auditor@example.org', groups: ['auditors'] },
} as const
type Person = keyof typeof PEOPLE

const DECLARATION = `# In the AccountSet "orders":
teams:
  - { name: analysts, access: read, maxTTL: 8h, requireReason: true }

# In a Role that is bound to the group "analysts":
resources: [credentials, credentials/mint, credentials/revoke]
resourceNames: [orders.analysts]
verbs: [get, create]
`

const bind = (kind: string, name: string, groupName: string) => ({
  apiVersion: `${RBAC}/v1`,
  kind: 'RoleBinding',
  metadata: { name: groupName, namespace: NAMESPACE },
  roleRef: { apiGroup: RBAC, kind, name },
  subjects: [group(groupName)],
})

export const teamStory: Story = {
  objects: [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    teamSecret({ ...ANALYSTS, namespace: NAMESPACE, address: 'postgresql://orders.db.svc:5432/app' }),
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'Role',
      metadata: { name: TEAM.name, namespace: NAMESPACE },
      rules: [
        {
          apiGroups: ['core.cozystack.io'],
          resources: ['credentials', 'credentials/mint', 'credentials/revoke'],
          resourceNames: [TEAM.name],
          verbs: ['get', 'create'],
        },
      ],
    },
    bind('Role', TEAM.name, 'analysts'),
    bind('ClusterRole', 'mintonce:view', 'auditors'),
  ],
  users: Object.entries(PEOPLE).map(([token, user]) => ({ token, ...user })),
  stepsOn,
}

const namesOf = (person: Person) => namePerson(ANALYSTS, PEOPLE[person].username)
const accountOf = (person: Person) => ({ namespace: NAMESPACE, name: namesOf(person).credential })

function stepsOn(stage: Stage): readonly DemoStep[] {
  const { baseUrl, fetch, print } = stage
  const as = (token: Person, send = fetch) => createClient({ baseUrl, token, fetch: send })
  const passwords = { jane: '', li: '' }

  function show(person: Person, verb: 'mint' | 'revoke', flags: string, answer: Answer<Issued>): void {
    const output = answer.ok
      ? renderText(answer.value, verb, TEAM.name, false)
      : `Error: ${answer.failure.message}`
    print(`${person}$ kubectl ${verb} -n ${NAMESPACE} ${TEAM.name}${flags}\n${output}\n`)
  }

  async function mint(person: Person, reason?: string) {
    const minted = await as(person).mint(TEAM, reason === undefined ? {} : { reason })
    show(person, 'mint', reason === undefined ? '' : ` --reason "${reason}"`, minted)
    return minted
  }

  const mintWithCurl = (person: Person, reason: string) =>
    as(person, withTranscript(fetch, print, person)).mint(TEAM, { reason })

  function checkOwnUser(person: keyof typeof passwords, minted: Answer<Minted>): Problem {
    if (minted.ok) passwords[person] = minted.value.status.password
    return check(
      minted,
      ({ status }) => PASSWORD.test(status.password) && status.username === namesOf(person).username,
    )
  }

  async function review(): Promise<Problem> {
    const listed = await as('auditor').list(NAMESPACE)
    const people = listed.ok ? listed.value.items.filter(({ spec }) => spec.person) : []
    const rows = people.map(({ spec, status }) => [
      spec.user,
      spec.person ?? '',
      status.password.expiresAt ?? '',
      status.history?.[0]?.reason ?? '',
    ])
    print(
      `auditor$ kubectl get credentials -n ${NAMESPACE} \\\n  -o 'custom-columns=${REVIEW_COLUMNS}' | grep -v '<none>'`,
    )
    print(`${formatColumns([['USER', 'PERSON', 'UNTIL', 'REASON'], ...rows])}\n`)
    const showsPassword = Object.values(passwords).some((password) =>
      JSON.stringify(listed).includes(password),
    )
    if (showsPassword) return 'the list shows a password'
    const reasons = rows.map((row) => row.at(-1))
    return check(listed, () => reasons.join() === 'INC-2041,Quarterly report')
  }

  return [
    definitionStep(stage),
    {
      title: 'An administrator declares a team with one line, and gives a group one Role.',
      proves: 'the team exists, and nobody has a password yet',
      run: async () => {
        print(DECLARATION)
        return check(await as('jane').get(TEAM), hasOrigin('NotIssued'))
      },
    },
    {
      title: 'Jane is in the group. She mints a password, and must give a reason.',
      proves: 'she has her own database user for eight hours, and sees its password this once',
      run: async () =>
        checkFailureCode(await mint('jane'), 'FieldValueRequired') ??
        checkOwnUser('jane', await mint('jane', 'INC-2041')),
    },
    {
      title: 'Mallory is not in the group, and tries the same.',
      proves: 'Kubernetes RBAC decides',
      run: async () => checkRejection(await mint('mallory', 'INC-2041'), 403, PEOPLE.mallory.username),
    },
    {
      title: 'The cluster stores only a verifier. The demo checks passwords with it, as PostgreSQL would.',
      proves: "it accepts Jane's password, rejects another, and is not the password",
      run: async () => checkVerifier(await showStored(stage, accountOf('jane')), passwords.jane),
    },
    {
      title: 'Li is in the group too, and mints the same name with one HTTP request.',
      proves: "Li gets another user, so the database's log tells the two apart",
      run: async () => checkOwnUser('li', await mintWithCurl('li', 'Quarterly report')),
    },
    {
      title: 'An auditor lists the members. In a cluster, mintonce access shows all access.',
      proves: 'the record has each person and their reason, and no password',
      run: review,
    },
    {
      title: 'Jane is done, and revokes her password.',
      proves: "the new verifier rejects her password, and Li's still works",
      run: async () => {
        const revoked = await as('jane').revoke(TEAM)
        show('jane', 'revoke', '', revoked)
        return (
          check(revoked, ({ status }) => !('password' in status)) ??
          checkRevoked(await showStored(stage, accountOf('jane')), [passwords.jane]) ??
          checkVerifier(await readStored(stage, accountOf('li')), passwords.li)
        )
      },
    },
  ]
}
