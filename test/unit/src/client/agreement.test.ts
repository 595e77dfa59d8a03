/** The plugins, `mintonce access`, `doctor` and the web UI agree on a team member. The mint service is real, and no operator runs. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { listPasswords } from '../../../../cli/access/passwords.ts'
import { checkDeletedSets } from '../../../../cli/doctor/deleted-sets.ts'
import { checkOverdue } from '../../../../cli/doctor/expiry.ts'
import { judgeAccounts } from '../../../../cli/doctor/verdicts.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import { LOCKED_AT } from '../../../../src/credentials/secret/locked-at.ts'
import { judgeAll } from '../../../../src/ui/accounts/judged.ts'
import { describeWorks } from '../../../../src/ui/accounts/summary.ts'
import { callOver } from '../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../support/kube.ts'
import { runAgainst } from '../../cli/kubectl/fake-credentials.ts'
import { statusOf } from '../../cli/kubectl/fake-kubectl.ts'

const TEAM = 'orders.analysts'
const DELIVERY = 'delivery.credentials.cozystack.io/v1alpha1'
const SETS = `/apis/${DELIVERY}/namespaces/${TENANT}/accountsets`
const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`

interface Situation {
  readonly isRevoked?: true
  /** The fields of the team's status that list the version of Jane's Secret. */
  readonly listedIn?: readonly string[]
  /** More fields of the team's status. */
  readonly team?: object
  readonly replicas?: object
  readonly engine?: string
  readonly secondsSinceEndDate?: number
  readonly deletion?: 'locked' | 'unnoticed'
}

async function arrange({
  isRevoked,
  listedIn = [],
  team,
  replicas,
  engine = 'postgresql',
  secondsSinceEndDate,
  deletion,
}: Situation) {
  const cluster = { ...(await syncCluster()), caller: 'jane' }
  const { admin } = cluster
  vi.setSystemTime(cluster.services.deps.now())
  onTestFinished(() => void vi.useRealTimers())
  await declareTeam(cluster)
  for (const verb of isRevoked ? ['mint', 'revoke'] : ['mint'])
    await callOver(cluster, 'POST', `credentials/${TEAM}/${verb}`)
  cluster.caller = 'auditor'

  const notAfter = secondsSinceEndDate && toTimestamp(Date.now() - secondsSinceEndDate * 1000)
  const spec = { server: { engine }, teams: [{ name: 'analysts', notAfter }] }
  if (!deletion)
    await admin.create(SETS, { apiVersion: DELIVERY, kind: 'AccountSet', metadata: { name: 'orders' }, spec })
  if (deletion === 'locked')
    await admin.change(`${SECRETS}/${TEAM}.account`, ({ metadata }: Anything) => {
      metadata.annotations[LOCKED_AT] = toTimestamp(Date.now())
    })

  /** Reports on the current version of Jane's Secret, as the operator would. */
  async function report(): Promise<void> {
    if (deletion) return
    const { items } = await admin.get(SECRETS)
    const own = items.find(({ metadata }: Anything) => metadata.name.startsWith(`${TEAM}.jane`))
    const versions = Object.fromEntries(listedIn.map((field) => [field, own.metadata.resourceVersion]))
    const status = { teams: [{ credential: TEAM, state: 'Applied', ...versions, ...team }], replicas }
    await admin.change(`${SETS}/orders/status`, (set: Anything) => Object.assign(set, { status }))
  }
  await report()

  async function respond(request: Request): Promise<Response> {
    if (request.url.includes('/configmaps/')) return statusOf(404, 'NotFound', 'none')
    const [, path = ''] = request.url.split(`/namespaces/${TENANT}/`)
    const { spec } = JSON.parse((await request.text()) || '{}')
    const { status, body } = await callOver(cluster, request.method, path, TENANT, spec)
    if (request.method === 'POST') await report()
    return Response.json(body, { status })
  }
  return {
    credentials: (await callOver(cluster, 'GET', 'credentials')).body.items,
    secrets: (await admin.get(SECRETS)).items,
    sets: (await admin.get(SETS)).items,
    revoke: async (...args: string[]) =>
      (await runAgainst(respond, 'revoke', [...args, '-n', TENANT, '--group=core.cozystack.io'])).code,
  }
}

/**
 * What each client says for a verdict. `team` is the exit code of `kubectl revoke TEAM` by somebody without an account, which
 * fails if a member can log in. `person` is that of `--person`, which repeats a revocation.
 */
const ANSWERS = {
  Works: { access: 'Works', ui: /^Works$/, team: 4 },
  MayWork: { access: 'MayWork', ui: /^(May (still )?work|Not applied)$/, team: 4, person: 8 },
  'Ended MayRemain': { access: 'Ended', ui: /^Sessions may survive$/, team: 0, person: 9 },
  'Ended Ended': { access: undefined, ui: /^(Rejected|Locked)$/, team: 0, person: 0 },
} as const

const APPLIED = { listedIn: ['appliedVersions'] }
const REVOKED = { isRevoked: true } as const
const UNCHECKED = { listedIn: ['uncheckedVersions'], team: { uncheckedReplicas: ['b'] } }

test.each<[string, Situation, keyof typeof ANSWERS, string?]>([
  ['an applied password', APPLIED, 'Works'],
  ['a pending password', {}, 'MayWork'],
  ['an applied revocation', { ...REVOKED, ...APPLIED }, 'Ended Ended'],
  ['a revocation while the operator is down', REVOKED, 'MayWork'],
  ['allowOpenSessions', { ...REVOKED, ...APPLIED, team: { keepsSessions: true } }, 'Ended MayRemain'],
  ['an unlisted standby', { ...REVOKED, ...APPLIED, replicas: { unlisted: 1 } }, 'Ended MayRemain'],
  [
    'an unlisted MySQL replica',
    { ...REVOKED, ...APPLIED, replicas: { unlisted: 1 }, engine: 'mysql' },
    'Ended MayRemain',
  ],
  ['an unchecked replica', { ...REVOKED, ...UNCHECKED }, 'MayWork'],
  ['a normal expiry', { ...APPLIED, secondsSinceEndDate: 5 }, 'MayWork'],
  ['an overdue password', { ...APPLIED, secondsSinceEndDate: 3600 }, 'MayWork', 'Overdue'],
  ['a restored Secret', { listedIn: ['staleVersions'] }, 'MayWork'],
  ['a lock by deletion', { deletion: 'locked' }, 'Ended Ended', 'AccountSetMissing'],
  ['a revocation and that lock', { ...REVOKED, deletion: 'locked' }, 'Ended Ended', 'AccountSetMissing'],
  ['a deletion without a lock', { ...REVOKED, deletion: 'unnoticed' }, 'MayWork', 'PasswordsLeft'],
  ['the return of the AccountSet', { listedIn: ['endedByDeletionVersions'] }, 'Ended Ended'],
])('the clients agree on %s', async (_, situation, expected, finding) => {
  const { credentials, secrets, sets, revoke } = await arrange(situation)
  const { ui, person, ...answers } = { person: undefined, ...ANSWERS[expected] }
  const judged = await judgeAccounts(secrets, sets)
  const { password, sessions } = judged.find(({ view }) => view.spec.person)?.verdict ?? {}
  const shown = judgeAll(credentials, Date.now()).filter(({ credential }) => credential.spec.person)
  expect({
    doctor: [password, sessions ?? []].flat().join(' '),
    findings: [...checkOverdue(judged, true), ...checkDeletedSets(judged, sets)].map(({ reason }) => reason),
    access: listPasswords({ credentials, sets, logins: [] }, Date.now())[0]?.state,
    ui: shown.map((account) => describeWorks(account).label),
    team: await revoke(TEAM, '--wait=0'),
  }).toEqual({
    ...answers,
    doctor: expected,
    findings: finding ? [finding] : [],
    ui: [expect.stringMatching(ui)],
  })
  // On MySQL, the replica may be another reader of the binary log, so the command only warns.
  const code = situation.engine === 'mysql' ? 0 : person
  if (situation.isRevoked) expect(await revoke('--person=jane', '--wait=1ms')).toBe(code)
})
