import { isName } from '../client/address.ts'
import { type Credential, createClient } from '../client/client.ts'
import { readPages } from '../client/pages.ts'
import { visible } from '../core/text.ts'
import { whenAborted } from '../core/time-limit.ts'
import { type KubectlScope, targetSoFar } from './command-line.ts'
import { AGGREGATED_GROUP, flagsOf, type PluginVerb } from './flags.ts'
import { BASE_URL, type Kubectl } from './kubectl.ts'

/** Values of cobra's ShellCompDirective (github.com/spf13/cobra/completions.go). */
const DEFAULT = 0
const NO_FILES = 4

export interface Completing {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly open: (flags: readonly string[]) => Promise<Kubectl>
  /** Ends the search for names. */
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
  // Nobody can mint a person's account by its own name.
  const isCandidate = (credential: Credential) =>
    before.includes('--everyone') ? isTeam(credential) : verb === 'revoke' || !credential.spec.person
  return offer(word, target ? (await listCredentials(target, io)).filter(isCandidate).map(lineOf) : [])
}

const offer = (start: string, lines: readonly string[]): string =>
  [...lines.filter((line) => line.startsWith(start)), `:${NO_FILES}\n`].join('\n')

/** Lists credentials until the last page or the deadline. */
async function listCredentials(
  target: KubectlScope,
  { env, open, signal }: Completing,
): Promise<Credential[]> {
  const found: Credential[] = []
  async function readAll() {
    const { fetch, namespace } = await open(target.flags)
    const group = target.group ?? (env.MINTONCE_API_GROUP || AGGREGATED_GROUP)
    const client = createClient({ baseUrl: BASE_URL, fetch, group })
    await readPages(found, (next) =>
      client.list(target.namespace ?? namespace, { limit: PAGE, signal, continue: next }),
    )
  }
  // Completion cannot show errors.
  await Promise.race([readAll(), whenAborted(signal)]).catch(() => undefined)
  return found.filter(({ metadata }) => isName(metadata.name))
}

const isTeam = ({ metadata, spec }: Credential): boolean => spec.team === metadata.name

function lineOf(credential: Credential): string {
  const { metadata, spec, status } = credential
  if (isTeam(credential)) return `${metadata.name}\tteam`
  const { application, user } = spec
  const about = application ? `${application.kind} ${application.name}` : `user ${user}`
  return `${metadata.name}\t${visible(`${about}, ${status.password.origin}`)}`
}
