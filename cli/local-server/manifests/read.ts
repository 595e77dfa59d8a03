/** Reads and checks the manifests of `-f`, before anything is started. */
import { toSentence } from '../../../src/core/finding.ts'
import { textAt } from '../../../src/core/json.ts'
import { shortList } from '../../../src/core/lists.ts'
import { visible } from '../../../src/core/text.ts'
import type { WebhookPolicy } from '../../check/definition.ts'
import { createDocumentReader } from '../../shared/manifests/documents.ts'
import { EMPTY, type Found, locate, readFiles } from '../../shared/manifests/files.ts'
import { findFileOverLimit, InputTooLargeError } from '../../shared/manifests/read-text.ts'
import { distinct } from '../../shared/manifests/sentences.ts'
import { type Manifest, toManifest } from './manifest.ts'
import { expandPaths } from './paths.ts'
import { checkIgnored, createManifestChecks } from './validate.ts'

interface ReadOptions {
  readonly webhooks: WebhookPolicy
  readonly printError: (text: string) => void
}

const NOT_STARTED = 'the sandbox was not started, because of the errors above'
const NOTHING_TO_LOAD =
  'the files have no ApplicationDefinition, HelmRelease, CredentialTemplate or account Secret: see docs/mint-service/declaring-accounts.md and docs/mint-service/accounts-and-engines.md'
const NO_ACCOUNT_REMAINS =
  'the sandbox was not started, because the files have no accounts without the skipped objects: correct one of those'

/** Returns the manifests to load. Prints every warning and problem, and then throws if there was a problem. */
export async function readManifests(
  paths: readonly string[],
  { webhooks, printError }: ReadOptions,
): Promise<readonly Manifest[]> {
  if (paths.length === 0) return []
  const objects = await readObjects(paths, printError)
  const candidates = objects.flatMap((found) => toManifest(found) ?? [])
  const ignored = objects.filter((found) => toManifest(found) === undefined)

  const { whySkipped, check, mayHaveAccounts } = createManifestChecks(candidates, webhooks)
  const byReason = Map.groupBy(candidates, whySkipped)
  const manifests = byReason.get(undefined) ?? []
  for (const [why, skipped] of byReason) if (why) printError(`skipped ${describeGroup(skipped)}: ${why}`)

  const results = ignored.map((found) => ({ found, ...checkIgnored(found) }))
  for (const found of manifests) results.push({ found, ...(await check(found)) })
  for (const { found, warnings, problems } of results) {
    for (const warning of warnings) printError(`warning: ${locate(found)}: ${toSentence(warning)}`)
    for (const problem of problems) printError(`${locate(found)}: ${toSentence(problem)}`)
  }
  if (results.some(({ problems }) => problems.length > 0)) throw new Error(NOT_STARTED)

  if (ignored.length > 0) printError(`ignored kinds: ${distinct(ignored.map(describeKind)).join(', ')}`)
  if (candidates.length === 0) throw new Error(NOTHING_TO_LOAD)
  if (manifests.length < candidates.length && !manifests.some(mayHaveAccounts))
    throw new Error(NO_ACCOUNT_REMAINS)
  return manifests
}

async function readObjects(
  paths: readonly string[],
  printError: ReadOptions['printError'],
): Promise<readonly Found[]> {
  const { files, subdirectories } = await expandPaths(paths)
  if (subdirectories.length > 0)
    printError(`ignored subdirectories: ${shortList(subdirectories)}. To load one, pass it with -f`)
  const overLimit = await findFileOverLimit(files)
  if (overLimit !== undefined) throw new Error(`${overLimit}: ${new InputTooLargeError().message}`)

  const { all, errors } = await readFiles({ readDocuments: createDocumentReader(), printError }, files)
  // In a directory, a file that is commented out is normal.
  const fatal = [...errors].filter(([file, error]) => error !== EMPTY || paths.includes(file))
  for (const [file, error] of fatal) printError(`${file}: ${error}`)
  if (fatal.length > 0) throw new Error(NOT_STARTED)
  return all
}

/** Names a group of objects, which must all be of one kind. */
const describeGroup = (group: readonly Manifest[]): string =>
  `${group[0]?.type.kind} ${group.map(({ namespace, name }) => visible(`${namespace}/${name}`)).join(', ')}`

function describeKind({ file, object }: Found): string {
  const kind = textAt(object, 'kind')
  if (kind === undefined) return `a document without a kind (${file})`
  return kind === 'Secret' ? 'Secret (unless it declares an account)' : visible(kind)
}
