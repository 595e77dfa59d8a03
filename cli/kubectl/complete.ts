/**
 * Shell completion for the plugins: flags, their values, and the names of Credentials, which it lists from the mint
 * service. kubectl reaches it through the programs `kubectl_complete-mint` and `kubectl_complete-revoke`.
 */
import { isName } from '../../src/client/address.ts'
import { type Credential, createClient, type ListOptions } from '../../src/client/client.ts'
import { readPages } from '../../src/client/pages.ts'
import { TEAM_LABEL } from '../../src/core/labels.ts'
import { visible } from '../../src/core/text.ts'
import { whenAborted } from '../../src/core/time-limit.ts'
import { type KubectlScope, targetSoFar } from './command-line.ts'
import { openConnection } from './connection.ts'
import { flagsOf, type PluginVerb } from './flags.ts'
import { BASE_URL, type Kubectl } from './kubectl.ts'
import { describeCredential, isPersonal, isTeam } from './mintable/describe.ts'
import { askForPermissions } from './mintable/permissions.ts'

/** Values of cobra's ShellCompDirective (github.com/spf13/cobra/completions.go). */
const DEFAULT = 0
const NO_FILES = 4
/** The prefix of a line that bash and zsh show as a hint. kubectl drops such a line for other shells. */
const ACTIVE_HELP = '_activeHelp_ '

export interface Completing {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly open: (flags: readonly string[]) => Promise<Kubectl>
  /** Cancels the search for names. */
  readonly signal: AbortSignal
}

const PAGE = 500

/**
 * Completes the last argument in cobra's protocol: one candidate per line, with a description after a tab, and then a
 * directive for the shell. Never fails.
 */
export async function completionsOf(
  verb: PluginVerb,
  args: readonly string[],
  io: Completing,
): Promise<string> {
  const before = args.slice(0, -1)
  const word = args.at(-1) ?? ''
  // The words after "NAME --" belong to the command.
  if (before.includes('--') && !targetSoFar(verb, before.slice(0, before.indexOf('--'))))
    return `:${DEFAULT}\n`
  const flags = flagsOf(verb)
  // A flag's value follows a "=", or is the next word.
  const [, joined, value = word] = /^(-[a-z]|--[a-z-]+)=(.*)$/s.exec(word) ?? []
  const written = joined ?? before.at(-1)
  const flag = flags.find(({ name, short }) => written === `--${name}` || (short && written === `-${short}`))
  if (flag?.value && (joined || !(flag.implied || before.includes('--')))) {
    return flag.isFile ? `:${DEFAULT}\n` : offer(value, flag.values ?? [])
  }
  if (word.startsWith('-'))
    return offer(
      word,
      flags.map(({ name, help }) => `--${name}\t${help}`),
    )
  const target = targetSoFar(verb, before)
  if (!target) return offer(word, [])
  const wantsTeams = before.includes('--everyone')
  const memberStart = verb === 'revoke' && !wantsTeams ? word : undefined
  const { credentials, allowedNames, hasTimedOut } = await findNames(verb, target, memberStart, io)
  const hint = hasTimedOut ? TIMEOUT_HINT : undefined
  if (wantsTeams) return offer(word, credentials.filter(isTeam).map(lineOf), hint)
  return offer(word, [...credentials.map(lineOf), ...allowedNames], hint)
}

const TIMEOUT_HINT =
  'The cluster or your authentication provider did not respond in time, so names may be missing. Run kubectl mint without a name to list them.'

function offer(start: string, lines: readonly string[], hint?: string): string {
  const matching = lines.filter((line) => line.startsWith(start))
  const help = hint ? [`${ACTIVE_HELP}${hint}`] : []
  return [...matching, ...help, `:${NO_FILES}\n`].join('\n')
}

interface Names {
  readonly credentials: readonly Credential[]
  /** The names that the caller's Roles allow. They are looked up only if the caller may not list Credentials. */
  readonly allowedNames: readonly string[]
  readonly hasTimedOut: boolean
}

/**
 * Lists the accounts and teams until the last page or the timeout. Teams can have thousands of members, so these are
 * listed only once `memberStart` leaves a single team.
 */
async function findNames(
  verb: PluginVerb,
  target: KubectlScope,
  memberStart: string | undefined,
  { env, open, signal }: Completing,
): Promise<Names> {
  const accounts: Credential[] = []
  const teams: Credential[] = []
  const members: Credential[] = []
  let allowedNames: readonly string[] = []
  async function readAll() {
    const { group, namespace, mintService, cluster, server } = await openConnection(target, {
      env,
      open,
      say: () => undefined,
      isUnattended: true,
    })
    const client = createClient({ baseUrl: BASE_URL, exchange: mintService.exchange, group })
    const list = (found: Credential[], selectors: ListOptions) =>
      readPages(found, (next) =>
        client.list(namespace, { ...selectors, limit: PAGE, signal, continue: next }),
      )
    const [last] = await Promise.all([
      list(accounts, { labelSelector: `!${TEAM_LABEL}` }),
      list(teams, { fieldSelector: 'spec.user=' }),
    ])
    const team = memberStart === undefined ? undefined : findOnlyTeam(teams, memberStart)
    if (team) await list(members, { labelSelector: `${TEAM_LABEL}=${team.split('.').at(-1)}` })
    // Kubernetes would list the permissions of the kubeconfig's user, not those of the token.
    if (last.ok || last.failure.code !== 403 || server) return
    const permissions = await askForPermissions(cluster.exchange, { verb, group, namespace })
    if (permissions.to === 'names') allowedNames = permissions.names
  }
  // Completion cannot show errors.
  await Promise.race([readAll(), whenAborted(signal)]).catch(() => undefined)
  const credentials = [...accounts, ...teams, ...members.filter(isPersonal)]
    .filter(({ metadata }) => isName(metadata.name))
    .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))
  return { credentials, allowedNames, hasTimedOut: signal.aborted }
}

/** The name of the team whose members can begin with this text, if there is exactly one. */
function findOnlyTeam(teams: readonly Credential[], start: string): string | undefined {
  const [only, another] = teams
    .map(({ metadata }) => metadata.name)
    .filter((name) => name.startsWith(start) || start.startsWith(`${name}.`))
  return another ? undefined : only
}

const lineOf = (credential: Credential): string =>
  `${credential.metadata.name}\t${visible(describeCredential(credential))}`
