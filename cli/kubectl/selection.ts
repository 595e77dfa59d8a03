/** Reads what a plugin acts on: Credentials by name, or those of a person, a team or an AccountSet. */
import { isName } from '../../src/client/address.ts'
import { type Args, oneOf } from './args.ts'
import type { PluginVerb } from './flags.ts'

export type Subject =
  { readonly person: string } | { readonly team: string } | { readonly accountSet: string }

export interface Named {
  /** Undefined unless it was given as `NAMESPACE/NAME`. */
  readonly namespace: string | undefined
  readonly name: string
}

/** Strips the prefix that `kubectl get credentials -o name` prints. `kubectl revoke` also takes the form that it prints. */
function parseName(verb: PluginVerb, given: string): Named {
  const bare = given.replace(/^credentials?(\.[a-z0-9.-]+)?\//, '')
  const [, namespace, name = bare] = (verb === 'revoke' && /^([^/.]+)\/(.*)$/s.exec(bare)) || []
  return { namespace, name }
}

/** The names of the Credentials, the team or the AccountSet. */
export const namesIn = (verb: PluginVerb, { values, positionals }: Args): readonly Named[] =>
  [...new Set(values.get('account-set') ?? positionals)].map((given) => parseName(verb, given))

export function subjectIn({ values }: Args, name: string): Subject | undefined {
  const person = values.get('person')?.at(-1)
  if (person) return { person }
  if (values.has('account-set')) return { accountSet: name }
  return values.has('everyone') ? { team: name } : undefined
}

const SELECTORS = ['person', 'everyone', 'account-set']
const FOR_ONE = ['output', 'resource-version', 'uid', 'id']

/** Returns a usage error, or undefined if the flags and the names fit together. */
export function wrongSelection(verb: PluginVerb, given: Args): string | undefined {
  const { values, positionals } = given
  const selectors = SELECTORS.filter((flag) => values.has(flag))
  const [selector] = selectors
  // Only the last value would be used, and the other passwords would keep working.
  const repeated = ['id', ...SELECTORS].find((flag) => new Set(values.get(flag)).size > 1)
  if (repeated) return `one --${repeated} at a time`
  if (values.has('block') && !values.has('person')) return '--block requires --person'
  if (verb === 'revoke' && values.has('force') && !values.has('account-set'))
    return '--force requires --account-set'
  if (selectors.length > 1) return `choose ${oneOf(selectors.map((flag) => `--${flag}`))}`
  if (selector === 'everyone' && positionals.length === 0)
    return "--everyone needs a team's name, such as orders.analysts"
  if (selector && selector !== 'everyone' && positionals.length > 0 && !mayQuoteToken(given))
    return `--${selector} finds the credentials itself: leave out ${JSON.stringify(positionals[0])}`
  const stray = FOR_ONE.find((flag) => values.has(flag))
  if (stray && (selector || (verb === 'revoke' && positionals.length > 1)))
    return `--${stray} is for one credential: leave it out with ${selector ? `--${selector}` : 'several names'}`
  return wrongCount(verb, given) ?? wrongName(verb, given)
}

const isOneWord = (text: string): boolean => !/\s/.test(text)

/** Without quotes, the words of a token command look like names, and they can hold a secret. */
const mayQuoteToken = ({ values }: Args): boolean => values.get('token-command')?.some(isOneWord) === true

export const countNamesNeeded = ({ values }: Args): number =>
  values.has('person') || values.has('account-set') ? 0 : 1

function wrongCount(verb: PluginVerb, given: Args): string | undefined {
  const { values, positionals, startsWithDashes } = given
  const expected = countNamesNeeded(given)
  if (verb === 'revoke' && positionals.length < expected)
    return 'a credential is missing: give its name, such as orders.analysts'
  if (positionals.length <= expected) return undefined
  if (mayQuoteToken(given) || (verb === 'mint' && values.has('token-command')))
    return 'too many arguments: give one credential, and put the command of --token-command in quotes'
  if (verb === 'revoke' && given.hasWordsAfterDashes && !startsWithDashes)
    return 'kubectl revoke runs no command: leave out "--" and what follows it'
  // Most Credentials have a dot in their name, and the words of a reason have none.
  const hasStrayWord = given.hasReasonAmongNames || positionals.some((each) => !/[./]/.test(each))
  if (hasStrayWord && values.get('reason')?.some(isOneWord))
    return 'too many arguments: put the text of --reason in quotes, or give the names together, each as NAMESPACE/NAME'
  if (verb === 'revoke') return values.has('everyone') ? 'one team at a time with --everyone' : undefined
  return startsWithDashes
    ? 'a credential is missing: give its name before "--"'
    : `one credential at a time: ${JSON.stringify(positionals[1])} is one too many. Put "--" before a command`
}

function wrongName(verb: PluginVerb, { values, positionals }: Args): string | undefined {
  const wrong = (values.get('account-set') ?? positionals).find((given) => {
    const { namespace = 'default', name } = parseName(verb, given)
    return !isName(namespace) || !isName(name)
  })
  return wrong === undefined
    ? undefined
    : `${JSON.stringify(wrong)} is not a valid name: use lower-case letters and digits, with "-" or "." only between them`
}
