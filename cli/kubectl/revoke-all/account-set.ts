/** What `--account-set` says before and after its revocations: whom it would lock out, and what is left to do. */
import type { Credential } from '../../../src/client/client.ts'
import { parseJson, textAt } from '../../../src/core/json.ts'
import { andMore } from '../../../src/core/lists.ts'
import { shellWord } from '../../../src/core/text.ts'
import { ACCOUNT_SET_API_VERSION, type AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { countUnnamed, listOtherUsers } from '../../../src/k8s/crds/other-users.ts'
import type { Connection } from '../connection.ts'
import { BASE_URL } from '../kubectl.ts'
import { isTeam } from '../mintable/describe.ts'
import { passwordStateOf } from './choose.ts'
import type { Context } from './context.ts'
import { describeSubject, fullName, type Search } from './messages.ts'

/** The default timeout for reading the AccountSet, which follows the revocations. */
const TIMEOUT_MS = 10_000

/** The flags of the plugin that `mintonce rotate` needs to reach the same cluster as the same user. */
const FOR_ROTATE = /^--(kubeconfig|context|as|as-group)=/

/** Returns an error message if the command needs `--force`, because clients would lose a password that they cannot mint. */
export function explainLockouts(search: Search, listed: readonly Credential[]): readonly string[] {
  if (!('accountSet' in search.subject) || search.force) return []
  const lockouts = listed
    .filter((each) => passwordStateOf(each, search.subject) === 'live')
    .flatMap((each) => {
      const { origin, setElsewhere } = each.status.password
      if (each.spec.deliverTo) return `  ${fullName(each)}: Login ${each.spec.deliverTo}`
      const isAdopted = each.spec.person === undefined && (origin === 'Migrated' || setElsewhere)
      return isAdopted ? `  ${fullName(each)}: an adopted password of the user ${each.spec.user}` : []
    })
  if (lockouts.length === 0) return []
  return [
    `error: revoking ${describeSubject(search)} locks out the clients of these accounts:`,
    ...lockouts,
    'Nothing was revoked. To revoke them all, add --force.',
  ]
}

/** Returns the last lines of the report. */
export async function adviseAfterAccountSet(
  { search, stored }: Context,
  listed: readonly Credential[],
  connection: Connection,
): Promise<readonly string[]> {
  const { subject, target } = search
  if (!('accountSet' in subject)) return []
  const own = listed.filter(({ spec }) => spec.accountSet === subject.accountSet)
  if (own.length === 0) return []
  const others = await describeOtherUsers(subject.accountSet, search, connection)
  if (stored.size === 0) return others

  const logins = Map.groupBy(
    own.filter((each) => each.spec.deliverTo && stored.has(fullName(each))),
    ({ spec }) => spec.deliverTo ?? '',
  )
  const flags = target.flags.filter((flag) => FOR_ROTATE.test(flag))
  const rotations = [...logins].map(([login, accounts]) => {
    const [namespace = '', name = ''] = login.split('/')
    const command = ['mintonce', 'rotate', name, '-n', namespace, '--wait', ...flags].map(shellWord).join(' ')
    const hasEntry = accounts.some((each) => !stored.get(fullName(each))?.isRemoved)
    return hasEntry ? `  ${command}` : `  ${command} # after you have restored its entry`
  })
  const teams = own.filter(isTeam)
  const ended = teams.filter(({ spec }) => Date.parse(spec.notAfter ?? '') <= Date.now())
  return [
    ...others,
    ...ended.map(describeEndedTeam),
    ...(teams.length > ended.length ? [MEMBERS_CAN_MINT] : []),
    ...(rotations.length > 0
      ? ['To give each Login that you still use a new password, run:', ...rotations]
      : []),
  ]
}

const describeEndedTeam = (team: Credential): string =>
  `The team ${fullName(team)} is past its notAfter, so the passwords that this has ended count as earlier revocations. Its members cannot mint until you remove that date.`

const MEMBERS_CAN_MINT =
  "Team members can mint again. To prevent that, set their team's notAfter to a time in the past."

/** Names the users that can still log in, according to the AccountSet in the cluster of the kubeconfig. */
async function describeOtherUsers(
  name: string,
  { namespace, timeoutMs = TIMEOUT_MS }: Search,
  { hasCluster, exchangeUnattended }: Connection,
): Promise<readonly string[]> {
  const cannotTell = (why: string) => [
    `warning: cannot name the users that the AccountSet does not manage, such as its admin user: ${why}`,
  ]
  if (!hasCluster) return cannotTell('there is no kubeconfig')
  const url = `${BASE_URL}/apis/${ACCOUNT_SET_API_VERSION}/namespaces/${namespace}/accountsets/${name}`
  const body = await exchangeUnattended({ method: 'GET', url, headers: {} }, timeoutMs).then(
    ({ text }) => parseJson(text),
    () => undefined,
  )
  if (textAt(body, 'kind') !== 'AccountSet')
    return cannotTell(textAt(body, 'message') ?? 'the AccountSet could not be read')
  const set = body as unknown as AccountSet
  if (!set.status?.otherUsers) return cannotTell('the operator has not reported them')
  const strays = (set.status.strayUsers ?? []).map(({ username }) => username)
  const users = [...new Set([...listOtherUsers(set).map((user) => user.name), ...strays])]
  const unnamed = countUnnamed(set)
  // The status omits an admin user that cannot connect to the AccountSet's databases.
  const admin = `the admin user in the Secret ${set.spec.server.adminSecret}`
  const others = [...users, ...(unnamed > 0 ? [andMore(unnamed)] : [])].join(', ')
  return [
    `This command cannot revoke ${admin}${others && `, or the users that the AccountSet does not manage: ${others}`}. See docs/operations/leaked-passwords.md.`,
  ]
}
