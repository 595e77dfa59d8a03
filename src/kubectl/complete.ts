import { isName } from '../client/address.ts'
import { type Credential, createClient } from '../client/client.ts'
import { whenAborted } from '../core/time-limit.ts'
import { visible } from '../core/visible.ts'
import { countNames, type Target, targetSoFar } from './command-line.ts'
import { DEFAULT_GROUP, type Flag, flagsOf, type Verb } from './flags.ts'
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
  verb: Verb,
  args: readonly string[],
  around: Completing,
): Promise<string> {
  const { candidates, directive } = await complete(verb, args, around)
  return [...candidates, `:${directive}`, ''].join('\n')
}

interface Completions {
  readonly candidates: readonly string[]
  readonly directive: typeof DEFAULT | typeof NO_FILES
}

const nothing: Completions = { candidates: [], directive: NO_FILES }

async function complete(verb: Verb, args: readonly string[], around: Completing): Promise<Completions> {
  const before = args.slice(0, -1)
  const word = args.at(-1) ?? ''
  const flags = flagsOf(verb)
  const [, head, tail = ''] = /^(-[a-z]|--[a-z-]+)=(.*)$/s.exec(word) ?? []
  const flag = valued(
    flags.filter(({ implied }) => head || !implied),
    head ?? before.at(-1),
  )
  if (flag !== undefined && (head !== undefined || !before.slice(0, -1).includes('--'))) {
    return valuesOf(flag, head === undefined ? word : tail)
  }
  if (word.startsWith('-'))
    return offer(
      flags.map(({ name, help }) => [`--${name}`, help]),
      word,
    )
  const target = targetSoFar(verb, before)
  if (target === undefined || countNames(verb, before) !== 0) return nothing
  return offer(await credentials(target, around), word)
}

const valued = (flags: readonly Flag[], word = ''): Flag | undefined =>
  flags.find(
    ({ name, short, value }) =>
      value !== undefined && (word === `--${name}` || (short !== undefined && word === `-${short}`)),
  )

function valuesOf({ values = [], isFile }: Flag, word: string): Completions {
  if (isFile) return { candidates: [], directive: DEFAULT }
  return offer(
    values.map((value) => [value, undefined]),
    word,
  )
}

type Candidate = readonly [text: string, about: string | undefined]

const offer = (candidates: readonly Candidate[], word: string): Completions => ({
  candidates: candidates
    .filter(([text]) => text.startsWith(word))
    .map(([text, about]) => (about === undefined ? text : `${text}\t${visible(about)}`)),
  directive: NO_FILES,
})

/** Lists credentials until the last page or the deadline. */
async function credentials(target: Target, around: Completing): Promise<readonly Candidate[]> {
  const found: Candidate[] = []
  try {
    await Promise.race([collect(target, around, found), whenAborted(around.signal)])
  } catch {
    // Completion cannot show errors.
  }
  return found
}

async function collect(
  { namespace, group, flags }: Target,
  { env, open, signal }: Completing,
  into: Candidate[],
): Promise<void> {
  const access = await open(flags)
  const client = createClient({
    baseUrl: BASE_URL,
    fetch: access.fetch,
    group: group ?? (env.MINTONCE_API_GROUP || DEFAULT_GROUP),
  })
  let next = ''
  do {
    const place = next === '' ? {} : { continue: next }
    const page = await client.list(namespace ?? access.namespace, { limit: PAGE, signal, ...place })
    if (!page.ok) return
    into.push(...page.value.items.map(candidateOf).filter(([name]) => isName(name)))
    next = page.value.metadata.continue ?? ''
  } while (next !== '')
}

const candidateOf = ({ metadata, spec, status }: Credential): Candidate => [
  metadata.name,
  `${spec.application ? `${spec.application.kind} ${spec.application.name}` : `user ${spec.user}`}, ${status.password.origin}`,
]
