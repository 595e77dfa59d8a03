/**
 * `mintonce check`: reads manifest files, passes each object to the check for its kind, and prints the results. A
 * *subject* is an object that is checked. *Related* objects, such as workloads, are only context for those checks. A
 * *definition* is an ApplicationDefinition, and a *template* is a CredentialTemplate.
 */
import { collect, finding, toSentence } from '../../src/core/finding.ts'
import type { Json } from '../../src/core/json.ts'
import type { Webhooks } from '../../src/definitions/webhook.ts'
import {
  type DefinitionFileOptions,
  type Found,
  locate,
  readAll,
  readFiles,
} from '../shared/manifests/files.ts'
import { checkAccountSet } from './account-set.ts'
import { isAccountSet } from './account-set-manifest.ts'
import { checkDefinition, indexForCheck } from './definition.ts'
import { asFinished, type Draft, readDraft, warnOfDraft } from './draft/draft.ts'
import { readSecretDraft } from './draft/secret.ts'
import { configMapsOf, type Entry, toEntry } from './entry.ts'
import { type Input, indexInput } from './input.ts'
import { NEIGHBORS } from './kinds.ts'
import { checkLogin } from './login.ts'
import { isLogin } from './login-manifest.ts'
import { findTypeProblem } from './misspelled-type.ts'
import { failed, type Outcome } from './outcome.ts'
import { checkRelease, checkReleaseDraft, templatesOfRelease, whyUnserved } from './release.ts'
import { checkSecret, checkWriter, writesAccountSecret } from './secret.ts'
import { belongsToPlatform, belongsToTemplate, isMeantAsAccount } from './secret-manifest.ts'
import { checkTemplate, isTemplate } from './template.ts'

type Print = (text: string) => void

interface CheckOptions extends DefinitionFileOptions {
  readonly files: readonly string[]
  /** A file of HelmReleases whose accounts to show. */
  readonly release: string | undefined
  readonly hosts: Webhooks['hosts']
  readonly print: Print
}

/**
 * Checks the objects in the files, without a cluster. Returns the exit code: 0 if all is well, 1 for problems,
 * 2 if there is nothing to check.
 */
export async function checkFiles(options: CheckOptions): Promise<0 | 1 | 2> {
  const { files, release, hosts, print, printError } = options
  const read = await readInput(options, files)
  const releases = release === undefined ? [] : await readAll(options, [release], 'HelmRelease')
  if (read === undefined || releases === undefined) return 2
  // A patch has too little information to compare with other objects.
  const entries = read.filter(({ draft }) => !draft.isPatch).map(({ entry }) => entry)
  const input = indexInput(entries, {
    isLive: false,
    hasWorkloads: entries.some((entry) => entry.isWorkload),
  })
  const found = read.filter(({ object }) => object.kind === 'ApplicationDefinition')
  const definitions = indexForCheck(
    found.map(({ object }) => object),
    { hosts },
  )

  let code: 0 | 1 = 0
  function report(subject: Found, { problems, summary, warnings }: Outcome): void {
    const where = locate(subject)
    if (summary) print(`${where}: ok: ${summary}`)
    for (const warning of warnings) print(`${where}: warning: ${toSentence(warning)}`)
    for (const problem of problems) printError(`${where}: ${toSentence(problem)}`)
    if (problems.length > 0) code = 1
  }

  for (const each of read) {
    const problem = findTypeProblem(each.object)
    if (problem) report(each, failed([problem]))
  }
  for (const each of found) {
    const note = (text: string) => print(`${locate(each)}: ${text}`)
    report(each, excusePlaceholder(each, await checkDefinition(each.object, definitions, note)))
  }
  const accountSets = read.filter(({ entry }) => entry.accountSet)
  const logins = read.filter(({ entry }) => entry.login)
  const templates = read.filter(({ object }) => isTemplate(object))
  for (const each of [...templates, ...secretsToCheck(read), ...accountSets, ...logins]) {
    const outcome = checkObject(each, input)
    report(each, { ...outcome, warnings: collect([...warnOfDraft(each.draft), ...outcome.warnings]) })
  }

  // A cluster has many releases without accounts, so they are a problem only if `--release` has no others.
  const whySkipped = ({ object }: Found) =>
    templatesOfRelease(object, input).length > 0 ? undefined : whyUnserved(object, definitions)
  const isAnyShown = releases.some((each) => !whySkipped(each))
  const amongFiles = read.some(isOfPlatform)
    ? read.filter((each) => isRelease(each) && each.file !== release)
    : []
  for (const each of amongFiles) {
    const why = whySkipped(each)
    if (why) print(`${locate(each)}: skipped: ${toSentence(why)}`)
    else report(each, await checkReleaseDraft(each.object, definitions, input))
  }
  for (const each of releases) {
    const why = isAnyShown && whySkipped(each)
    if (why) print(`${locate(each)}: skipped: ${toSentence(why)}`)
    else report(each, await checkRelease(each.object, definitions, input, print))
  }
  return code
}

const isRelease = ({ object }: Found): boolean => object.kind === 'HelmRelease'

/**
 * Whether the object is a definition or a template. Without one in the input, the accounts of a HelmRelease are
 * unknown.
 */
const isOfPlatform = ({ object }: Found): boolean =>
  object.kind === 'ApplicationDefinition' || isTemplate(object)

interface Read extends Found {
  readonly draft: Draft
  readonly entry: Entry
}

function toRead(found: Found): Read {
  const draft = draftOf(found.object)
  return { ...found, draft, entry: toEntry(found.object, draft) }
}

/**
 * Finds the placeholders and patch directives in a Secret, Login, AccountSet or CredentialTemplate. An object of any
 * other kind is taken as it is.
 */
function draftOf(object: Json): Draft {
  if (object.kind === 'Secret') return readSecretDraft(object)
  return isLogin(object) || isAccountSet(object) || isTemplate(object)
    ? readDraft(object)
    : asFinished(object)
}

function checkObject({ object, draft, entry }: Read, input: Input): Outcome {
  const { accountSet, login } = entry
  if (object.kind === 'Secret') return checkSecret(object, input, draft)
  if (isTemplate(object)) return checkTemplate(object, draft)
  if (draft.isPatch) return failed((accountSet ?? login)?.problems ?? [])
  if (accountSet) return checkAccountSet(accountSet, input)
  return login ? checkLogin(login, input) : checkWriter(object, input)
}

/**
 * Turns a definition's problem into a warning if its field has a placeholder. The check stops at its first problem, so
 * the rest of the definition stays unchecked.
 */
function excusePlaceholder({ object }: Read, outcome: Outcome): Outcome {
  const [problem] = outcome.problems
  const withDots = (path: string) => path.replaceAll(/\["(.*?)"\]/g, '.$1')
  // Elsewhere, "$" and "{{" belong to the platform's own syntax.
  const paths = readDraft(object).placeholders.filter((path) =>
    /^(metadata\.name|spec\.credentials)/.test(path),
  )
  const path = paths.find((each) => withDots(each) === withDots(problem?.subject ?? ''))
  if (path === undefined) return outcome
  const warning = finding(
    'Placeholder',
    `${path} still has a placeholder, so the check stopped there`,
    'check the rendered or decrypted manifest too',
  )
  return { problems: [], warnings: [warning] }
}

/** Reads the objects that the checks can use. Prints an error and returns undefined if a file is unreadable or has none. */
async function readInput(
  options: DefinitionFileOptions,
  files: readonly string[],
): Promise<readonly Read[] | undefined> {
  const { all, areAllUsed } = await readFiles(options, files)
  const read = all.map(toRead)
  const configMaps = new Set(read.flatMap(({ entry }) => configMapsOf(entry)))
  const hasPlatform = read.some(isOfPlatform)
  const isUsed = (each: Read) =>
    isSubject(each) ||
    (hasPlatform && isRelease(each)) ||
    isRelated(each) ||
    (each.entry.kind === 'ConfigMap' && configMaps.has(each.entry.name))
  const used = read.some(isSubject) ? read.filter(isUsed) : []
  return areAllUsed(used, 'AccountSet, Login, Secret, ApplicationDefinition or CredentialTemplate')
    ? used
    : undefined
}

const isSubject = ({ object }: Read): boolean =>
  object.kind === 'ApplicationDefinition' ||
  isTemplate(object) ||
  object.kind === 'Secret' ||
  isLogin(object) ||
  isAccountSet(object) ||
  writesAccountSecret(object) ||
  findTypeProblem(object) !== undefined

const isRelated = ({ entry: { kind, mentions, alteredRoles } }: Read): boolean =>
  NEIGHBORS.some(({ kinds }) => kinds.includes(kind)) ||
  kind === 'PushSecret' ||
  mentions.size > 0 ||
  alteredRoles.size > 0

/**
 * Selects the account Secrets and the objects that write them. Ordinary Secrets are selected only if there is nothing
 * else to check. The result then explains what they lack.
 */
function secretsToCheck(read: readonly Read[]): readonly Read[] {
  const secrets = read.filter(({ object }) => object.kind === 'Secret')
  const hasPlatform = read.some(isOfPlatform)
  const hasLogin = read.some(({ object }) => isLogin(object))
  const isExported = (secret: Json) =>
    (hasPlatform && belongsToPlatform(secret)) || (hasLogin && belongsToTemplate(secret))
  const accounts = read.filter(({ object }) =>
    object.kind === 'Secret' ? isMeantAsAccount(object) && !isExported(object) : writesAccountSecret(object),
  )
  const hasOther = hasPlatform || hasLogin || read.some(({ object }) => isAccountSet(object))
  return accounts.length > 0 || hasOther ? accounts : secrets
}
