/** What must change in a client, so that it takes its credentials from a Login's Secret. It never rewrites a command line. */
import { percentEncode } from '../../../src/core/template.ts'
import { type Data, referencesIn } from '../../shared/k8s/pod-variables.ts'
import { type Container, describeInput, findRecipients, findVariable, type Input } from '../cluster/inputs.ts'
import { distinct, listOf } from '../wording.ts'
import { parseConnectionString } from './connection-strings.ts'
import { type Copy, describeCopy, isIncluded } from './copies.ts'
import { findOtherPasswordUse, findOtherUsernameUse } from './other-uses.ts'
import { findSibling, isForDatabase, isForOtherService, type Parameter } from './parameters.ts'
import type { SubjectContainer } from './search.ts'
import { listNamedSecrets } from './settings.ts'
import { namesUser, runsLibpqTool, withShellDefaults } from './text.ts'

/** A variable or a file that will come from the Login's Secret. */
export interface Redirection {
  readonly container: Pick<Container, 'name' | 'isInit'>
  readonly place:
    | { readonly type: 'variable'; readonly name: string }
    | { readonly type: 'file'; readonly volume: string; readonly pathInVolume: string }
  /** Its new value, with a Login's placeholders. */
  readonly template: string
}

/** A setting that names a Secret from which the client gets its credentials. */
interface SecretSetting {
  /** The name of the Secret. */
  readonly name: string
  readonly place: string
  /** The keys that the setting may select, with their new values as a Login's templates. */
  readonly keys: Data
}

export interface Changes {
  /** The redirections of the password, in the order in which each container defines its variables. */
  readonly ofPassword: readonly Redirection[]
  /** The redirections of the username. They are needed only if the username changes. */
  readonly ofUsername: readonly Redirection[]
  /** Why a person must move the client, as clauses. */
  readonly manual: readonly string[]
  /** Whether something else depends on a copy of the password. No change of that copy is then safe. */
  readonly hasOtherUses?: boolean
  /** The settings that name the Secret with the credentials. No patch changes these. */
  readonly namedSecrets?: readonly SecretSetting[]
  /** Why it cannot take the username from a Secret, as a clause. */
  readonly fixedUsername: string | undefined
  /** The edit that removes this problem, as an imperative clause. Undefined if no specific one is known. */
  readonly usernameEdit?: string | undefined
}

/** Determines what must change in a client. `copies` are its copies of the password that are not in doubt. */
export function findChanges(
  copies: readonly Copy[],
  username: string,
  containers: readonly SubjectContainer[],
): Changes {
  if (copies.length === 0) {
    const manual = ['it has a session, but import has not found its password']
    return { ofPassword: [], ofUsername: [], manual, fixedUsername: undefined }
  }
  const ofPassword: Redirection[] = []
  const shared = copies.flatMap((copy) => {
    const use = findOtherPasswordUse(copy, copies, containers)
    return use ? `${describeCopy(copy)} also supplies ${use}, which must keep its value` : []
  })
  const manual = [...shared]
  for (const copy of copies.filter((each) => needsRedirection(each, username))) {
    const redirection = redirect(copy.container, copy.input, templateOf(copy), copy.string?.rejectedOptions)
    if (typeof redirection === 'string') manual.push(redirection)
    else ofPassword.push(redirection)
  }

  const byHolder = Map.groupBy(copies, ({ container }) => container)
  const usernames = [...byHolder.keys(), ...findRecipients([...byHolder.keys()], containers)].map(
    (container) => findUsernameChanges(container, byHolder.get(container) ?? [], username),
  )
  const isSeen = usernames.some(({ hasUsername }) => hasUsername)
  const fixed = usernames.find(({ problem }) => problem)
  const namedSecrets = findSecretSettings(copies, username, containers)
  return {
    namedSecrets,
    ofPassword,
    ofUsername: usernames.flatMap(({ redirections }) => redirections),
    manual: distinct(manual),
    hasOtherUses: shared.length > 0,
    fixedUsername: fixed?.problem ?? (isSeen ? findSettingProblem(namedSecrets) : NO_USERNAME),
    usernameEdit: fixed?.edit,
  }
}

const NO_USERNAME = 'import cannot see where it takes the username from'

function findSecretSettings(
  copies: readonly Copy[],
  username: string,
  containers: readonly SubjectContainer[],
): readonly SecretSetting[] {
  const usernames = containers.flatMap((container) => {
    const own = copies.filter((copy) => copy.container === container)
    return own.length > 0 ? findUsernameSources(container, own, username).sources : []
  })
  const sources = [
    ...copies.map((copy) => ({ source: copy.input.source, template: templateOf(copy) })),
    ...usernames.map(({ input }) => ({ source: input.source, template: '{username}' })),
  ].flatMap(({ source, template }) => (source?.kind === 'Secret' && template ? { ...source, template } : []))
  return listNamedSecrets(containers).flatMap(({ name, key, setting: { place } }) => {
    const selected = sources.filter((each) => each.name === name && (key ?? each.key) === each.key)
    const keys = Object.fromEntries(selected.map((each) => [each.key, each.template]))
    return selected.length > 0 ? { name, place, keys } : []
  })
}

/**
 * Describes a problem if the settings name a Secret for the password, but none for the username. The pods that the
 * application creates would then get the new password and keep the old username.
 */
function findSettingProblem(settings: readonly SecretSetting[]): string | undefined {
  const templates = settings.flatMap(({ keys }) => Object.values(keys))
  const [first] = settings
  return first && !templates.some((template) => template.includes('{username}'))
    ? `${first.place} names the Secret ${first.name} for the password, but none for the username`
    : undefined
}

function templateOf({ parameter, string }: Copy): string | undefined {
  if (parameter) return '{password}'
  // A Login percent-encodes the username, which only a URI decodes again.
  const { scheme, username = '', template } = string ?? {}
  return scheme === '' && percentEncode(username) !== username ? undefined : template
}

/**
 * Whether the copy must be redirected to the Login's Secret. A derived value follows its variables, and needs a
 * template only if the username is written in it.
 */
function needsRedirection(copy: Copy, username: string): boolean {
  if (!copy.isDerived) return true
  return (
    copy.input.type === 'variable' &&
    templateOf(copy) !== undefined &&
    namesUser(copy.input.literal, username)
  )
}

/** The redirection, or why there is none. */
function redirect(
  { name, isInit, inputs }: Container,
  input: Input,
  template: string | undefined,
  rejectedOptions: readonly string[] = [],
): Redirection | string {
  const container = { name, isInit }
  const where = `${describeInput(input)} of the container ${name}`
  if (input.type === 'command') return `${where} has the password`
  if (rejectedOptions.length > 0)
    return `${where} sets ${listOf(rejectedOptions)}, which could hold a secret. If not, add the connection string to spec.secret.data of the Login, with {username} and {password} as placeholders`
  if (template === undefined) return `${where} has the password among other text, which import does not copy`
  if (input.type === 'file') {
    const { volume, pathInVolume } = input
    return { container, place: { type: 'file', volume, pathInVolume }, template }
  }
  // A patch moves a repeated variable to its first position, which can change what $(NAME) expands to.
  const referenced = inputs.filter(({ type }) => type === 'variable').flatMap(referencesIn)
  const repeated = inputs
    .flatMap((each) => (each.type === 'variable' && each.isRepeated ? each : []))
    .find(
      (each) => each.name === input.name || referencesIn(each).length > 0 || referenced.includes(each.name),
    )
  if (repeated) return `the container ${name} lists the variable ${repeated.name} twice`
  return { container, place: { type: 'variable', name: input.name }, template }
}

interface UsernameChanges {
  readonly redirections: readonly Redirection[]
  readonly hasUsername: boolean
  readonly problem?: string | undefined
  readonly edit?: string | undefined
}

/**
 * Finds the redirections of the username in one container, and what prevents them. A password and a username that
 * change at different times would lock the client out, so any doubt prevents them. `copies` is empty for a container
 * that may get the password from another container.
 */
function findUsernameChanges(
  container: SubjectContainer,
  copies: readonly Copy[],
  username: string,
): UsernameChanges {
  const hasOwnUsername = (copy: Copy) =>
    copy.string?.username !== undefined && needsRedirection(copy, username)
  const separate = copies.filter((copy) => !hasOwnUsername(copy))
  if (copies.length > 0 && separate.length === 0) return { redirections: [], hasUsername: true }

  const { sources, unexplained } = findUsernameSources(container, separate, username)
  // A variable that only repeats another one follows it.
  const redirections = sources
    .filter(({ input }) => referencesIn(input).length === 0)
    .map(({ input }) => redirect(container, input, '{username}'))
  const shared = sources.flatMap((source) => {
    const use = findOtherUsernameUse(source, sources, container, copies)
    return use ? `${describeInput(source.input)} of the container ${container.name} also supplies ${use}` : []
  })
  const isSet = (name: string) => findVariable(container, name) !== undefined
  const written = container.inputs.find(
    (input) =>
      namesUser(withShellDefaults(input.literal, isSet), username) &&
      !copies.some((copy) => copy.input === input && hasOwnUsername(copy)),
  )
  const hasPgUser = findVariable(container, 'PGUSER')?.value === username
  const hasUsername = sources.length > 0 || separate.length < copies.length
  const needsUsername = separate.some(({ parameter }) => !parameter?.isIncidental)
  const lacksUsername =
    needsUsername && sources.length === 0 && !separate.every((copy) => isIncluded(copy, copies))

  const [fixed] = [...(written ? [written] : []), ...unexplained.map(({ input }) => input)]
  const problems = [
    ...(fixed ? [`${describeInput(fixed)} of the container ${container.name} has the username`] : []),
    ...shared,
    ...redirections.filter((each) => typeof each === 'string'),
    ...(lacksUsername ? [NO_USERNAME] : []),
  ]
  return {
    redirections: redirections.filter((each) => typeof each !== 'string'),
    hasUsername,
    problem: problems[0],
    edit:
      written && runsLibpqTool(written.literal)
        ? `remove the username from the command${hasPgUser ? '' : ` and set PGUSER=${username}`}`
        : undefined,
  }
}

/** The parameters that supply the username for these copies, and those that have the same name for an unknown purpose. */
function findUsernameSources({ parameters }: SubjectContainer, copies: readonly Copy[], username: string) {
  const sources: Parameter[] = []
  const unexplained: Parameter[] = []
  const isCopy = (parameter: Parameter) => copies.some(({ input }) => input === parameter.input)
  // A username variable can repeat another variable, as in PGUSER=$(NAME).
  const repeated = parameters
    .filter((each) => each.field === 'username' && isForDatabase(each))
    .map(({ input }) => input)
  const isIncludedAsUsername = ({ input }: Parameter) =>
    input.type === 'variable' &&
    [...copies.map((copy) => copy.input), ...repeated].some(({ literal }) => {
      const reference = `$(${input.name})`
      return (
        parseConnectionString(literal)?.username === reference ||
        namesUser(literal, reference) ||
        literal === reference
      )
    })

  for (const parameter of parameters.filter(({ value }) => value === username)) {
    if (isIncludedAsUsername(parameter)) sources.push(parameter)
    else if (parameter.field === 'username' && !isForOtherService(parameter)) {
      const password = findSibling(parameters, parameter, 'password')
      if (password ? isCopy(password) : isForDatabase(parameter)) sources.push(parameter)
      else if (!password) unexplained.push(parameter)
    }
  }
  return { sources, unexplained }
}
