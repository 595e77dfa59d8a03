import { isObject, type Json, own, textAt } from '../../core/json.ts'
import { DEFINITION_ANNOTATION } from '../../definitions/block.ts'
import { type Definitions, indexDefinitions } from '../../definitions/lookup.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import { schemaProblem } from '../../definitions/schema-check.ts'
import type { Webhooks } from '../../definitions/webhook.ts'
import { toStatus } from '../../handlers/status.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import {
  type DefinitionFileOptions,
  definitionOf,
  type Found,
  readAll,
  readFiles,
} from '../shared/manifests/files.ts'
import { distinct } from '../shared/manifests/sentences.ts'
import { checkAccountSet } from './account-set.ts'
import { isAccountSet } from './account-set-manifest.ts'
import { asFinished, type Draft, readDraft, warnOfDraft } from './draft/draft.ts'
import { readSecretDraft } from './draft/secret.ts'
import { configMapsOf, type Entry, toEntry } from './entry.ts'
import { type Input, indexInput } from './input.ts'
import { NEIGHBORS } from './kinds.ts'
import { checkLogin } from './login.ts'
import { isLogin } from './login-manifest.ts'
import { findTypeProblem } from './misspelled-type.ts'
import { failed, type Outcome } from './outcome.ts'
import { BAD_NAME, checkRelease, NOT_ASKED } from './release.ts'
import { checkSecret, checkWriter, writesAccountSecret } from './secret.ts'
import { isMeantAsAccount } from './secret-manifest.ts'

type Print = (text: string) => void

interface DefinitionCheckOptions extends DefinitionFileOptions {
  readonly files: readonly string[]
  /** A file of HelmReleases whose accounts to show. */
  readonly release: string | undefined
  readonly hosts: Webhooks['hosts']
  readonly print: Print
}

/**
 * Checks definitions with the server's own code, without a cluster. Returns the exit code: 0 if all is well, 1
 * for problems, 2 if there is nothing to check.
 */
export async function runDefinitionCheck(options: DefinitionCheckOptions): Promise<0 | 1 | 2> {
  const { files, release, hosts, print, complain } = options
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
  const webhooks: Webhooks = { hosts, ask: async () => ({ ok: false, why: NOT_ASKED }) }
  const definitions = indexDefinitions(
    found.map(({ object }) => definitionOf(object)),
    webhooks,
  )

  let code: 0 | 1 = 0
  const locate = ({ file, object }: Found) =>
    `${file}: ${textAt(object, 'kind') ?? 'object'} ${JSON.stringify(textAt(object, 'metadata', 'name') ?? '')}`
  function report(subject: Found, { problems, summary, warnings }: Outcome): void {
    const where = locate(subject)
    if (summary) print(`${where}: ok: ${summary}`)
    for (const warning of warnings) print(`${where}: warning: ${warning}`)
    for (const problem of problems) complain(`${where}: ${problem}`)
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
  for (const each of [...secretsToCheck(read), ...accountSets, ...logins]) {
    const outcome = checkObject(each, input)
    report(each, { ...outcome, warnings: distinct([...warnOfDraft(each.draft), ...outcome.warnings]) })
  }
  for (const each of releases) report(each, await checkRelease(each.object, definitions, input, print))
  return code
}

interface Read extends Found {
  readonly draft: Draft
  readonly entry: Entry
}

function toRead(found: Found): Read {
  const draft = draftOf(found.object)
  return { ...found, draft, entry: toEntry(found.object, draft) }
}

/** Of any other kind, the checks read only the fields that name a Secret. */
function draftOf(object: Json): Draft {
  if (object.kind === 'Secret') return readSecretDraft(object)
  return isLogin(object) || isAccountSet(object) ? readDraft(object) : asFinished(object)
}

function checkObject({ object, draft, entry }: Read, input: Input): Outcome {
  const { accountSet, login } = entry
  if (object.kind === 'Secret') return checkSecret(object, input, draft)
  if (draft.isPatch) return failed((accountSet ?? login)?.problems ?? [])
  if (accountSet) return checkAccountSet(accountSet, input)
  return login ? checkLogin(login, input) : checkWriter(object, input)
}

/** A definition's check stops at its first problem. If that is about a placeholder, the rest stays unknown. */
function excusePlaceholder({ object }: Read, [problem]: readonly string[]): Outcome {
  const withDots = (path: string) => path.replaceAll(/\["(.*?)"\]/g, '.$1')
  // Elsewhere, "$" and "{{" belong to the platform's own syntax.
  const paths = readDraft(object).placeholders.filter((path) =>
    /^(metadata\.name|spec\.credentials)/.test(path),
  )
  const path = paths.find((each) => withDots(problem ?? '').startsWith(`${withDots(each)}: `))
  if (path === undefined) return failed([problem])
  const warning = `${path} still has a placeholder, so the check stopped there: check the rendered or decrypted manifest too`
  return { problems: [], warnings: [warning] }
}

/** Prints an error and returns undefined if a file is unreadable, or has nothing that the check can use. */
async function readInput(
  options: DefinitionFileOptions,
  files: readonly string[],
): Promise<readonly Read[] | undefined> {
  const { all, areAllUsed } = await readFiles(options, files)
  const read = all.map(toRead)
  const configMaps = new Set(read.flatMap(({ entry }) => configMapsOf(entry)))
  const isUsed = (each: Read) =>
    isSubject(each) || isRelated(each) || (each.entry.kind === 'ConfigMap' && configMaps.has(each.entry.name))
  const used = read.some(isSubject) ? read.filter(isUsed) : []
  return areAllUsed(used, 'AccountSet, Login, Secret or ApplicationDefinition') ? used : undefined
}

const isSubject = ({ object }: Read): boolean =>
  object.kind === 'ApplicationDefinition' ||
  object.kind === 'Secret' ||
  isLogin(object) ||
  isAccountSet(object) ||
  writesAccountSecret(object) ||
  findTypeProblem(object) !== undefined

const isRelated = ({ entry: { kind, mentions, alteredRoles } }: Read): boolean =>
  NEIGHBORS.some(({ kinds }) => kinds.includes(kind)) || mentions.size > 0 || alteredRoles.size > 0

/** Ordinary Secrets are checked only if there is nothing else. The result then explains what they lack. */
function secretsToCheck(read: readonly Read[]): readonly Read[] {
  const secrets = read.filter(({ object }) => object.kind === 'Secret')
  const accounts = read.filter(({ object }) =>
    object.kind === 'Secret' ? isMeantAsAccount(object) : writesAccountSecret(object),
  )
  const hasOther = read.some(
    ({ object }) => object.kind === 'ApplicationDefinition' || isLogin(object) || isAccountSet(object),
  )
  return accounts.length > 0 || hasOther ? accounts : secrets
}

/** Returns the first problem of a definition, or else prints a summary. */
async function checkDefinition(object: Json, { rulesFor }: Definitions, print: Print): Promise<string[]> {
  const definition = definitionOf(object)
  const kind = textAt(object, 'spec', 'application', 'kind')
  if (!isDnsSubdomain(definition.metadata.name)) return [BAD_NAME]
  if (!kind) return ['spec.application.kind: required']
  const rules = rulesFor(kind)
  if (!rules.ok) {
    const { failure } = rules
    if (failure.reason === 'definition_wrong') return [`${failure.field}: ${failure.problem}`]
    return [toStatus(failure, '').message]
  }
  for (const source of rules.value?.sources ?? []) {
    const wrong = await source.check?.()
    if (wrong !== undefined) return [`${wrong.field}: ${wrong.problem}`]
  }
  const problem = rules.value ? schemaProblem(definition, rules.value.schema) : ignoredBlock(object)
  if (problem !== undefined) return [problem]
  print(rules.value ? summaryOf(kind, rules.value) : `${kind} has no spec.credentials, and is not served`)
  return []
}

/** Finds a misplaced or empty block, which the server would silently ignore. */
function ignoredBlock({ metadata, spec }: Json): string | undefined {
  if (isObject(spec) && Object.hasOwn(spec, 'credentials')) return 'spec.credentials: is empty'
  const similar = Object.keys(isObject(spec) ? spec : {}).find((key) => /^cred/i.test(key))
  if (similar !== undefined)
    return `spec[${JSON.stringify(similar)}]: unknown field; did you mean credentials?`
  const annotations = own(metadata, 'annotations')
  if (own(annotations, DEFINITION_ANNOTATION) === undefined) return undefined
  return `metadata.annotations[${DEFINITION_ANNOTATION}]: must be a string that contains JSON`
}

function summaryOf(kind: string, { format, sources, valuesPath }: CredentialRules): string {
  const values = valuesPath === undefined ? '' : `, values at ${valuesPath}`
  return `ok: ${kind}, format ${format.name}, accounts from ${sources.map((source) => source.kind).join(', ')}${values}`
}
