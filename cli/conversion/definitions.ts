/**
 * Determines the application kinds that `mintonce convert` processes, and their rules, from the ApplicationDefinitions
 * in the `--definitions` files and in the cluster. The "block" of a definition is its `spec.credentials`.
 */
import { isSameJson, type Json, listAt, own, textAt } from '../../src/core/json.ts'
import { fail, ok, type Result } from '../../src/core/result.ts'
import { type ReportProblem, ROOT, readBlock } from '../../src/definitions/block.ts'
import { parseRules } from '../../src/definitions/parse.ts'
import type { CredentialRules } from '../../src/definitions/rules.ts'
import type { Webhooks } from '../../src/definitions/webhook.ts'
import type { ApplicationDefinition } from '../../src/k8s/objects.ts'

export interface FileDefinition {
  readonly file: string
  readonly definition: ApplicationDefinition
}

export interface ConvertedKind {
  readonly kind: string
  readonly rules: CredentialRules
  /** The format or an account source is a webhook, so the kind cannot be converted. */
  readonly needsWebhook: boolean
  /** The definition in the cluster has no credentials block yet. */
  readonly isOnlyInFile: boolean
}

/**
 * Reads the kinds to convert from definition files, because the cluster's definitions usually have no
 * credentials block yet. If one does, it must match the file, except that either may reserve further names. Fails
 * with `definition_wrong` or `definitions_ambiguous`.
 */
export function kindsToConvert(
  files: readonly FileDefinition[],
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<readonly ConvertedKind[]> {
  const kinds: ConvertedKind[] = []
  for (const file of files) {
    const kind = kindOf(file.definition)
    const definitions = files.filter(({ definition }) => kindOf(definition) === kind).map(nameOf)
    if (definitions.length > 1) return fail({ reason: 'definitions_ambiguous', kind, definitions })
    const read = readKind(file, inCluster, hosts)
    if (!read.ok) return read
    kinds.push(read.value)
  }
  return ok(kinds)
}

const kindOf = ({ spec }: ApplicationDefinition): string => textAt(spec, 'application', 'kind') ?? ''

/** Names a definition and its file, for error messages. */
const nameOf = ({ file, definition }: FileDefinition): string => `${definition.metadata.name} in ${file}`

const fromCluster = (definition: ApplicationDefinition): FileDefinition => ({
  file: 'the cluster',
  definition,
})

const wrongIn =
  (file: FileDefinition): ReportProblem =>
  (field, problem) =>
    fail({ reason: 'definition_wrong', definition: nameOf(file), field, problem })

const blockOf = (file: FileDefinition) => readBlock(file.definition, wrongIn(file))

/** Whether the definition has a credentials block. An unreadable block counts, so that its error is reported. */
function hasBlock(file: FileDefinition): boolean {
  const block = blockOf(file)
  return !block.ok || block.value !== undefined
}

function readKind(
  file: FileDefinition,
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<ConvertedKind> {
  const kind = kindOf(file.definition)
  const wrong = wrongIn(file)
  if (kind === '') return wrong('spec.application.kind', 'required')
  const block = blockOf(file)
  if (!block.ok) return block
  if (block.value === undefined) return wrong(ROOT, 'required: it says what is to be converted')
  const ask: Webhooks['ask'] = async () => ({ ok: false, why: 'a conversion does not call webhooks' })
  const metadata = { ...file.definition.metadata, name: nameOf(file) }
  const fileRules = parseRules({ ...file.definition, metadata }, { hosts, ask })
  if (!fileRules.ok) return fileRules

  const served = inCluster
    .map(fromCluster)
    .filter((each) => kindOf(each.definition) === kind && hasBlock(each))
  for (const each of served) {
    const other = blockOf(each)
    if (!other.ok) return other
    if (!isSameJson(comparable(other.value), comparable(block.value)))
      return wrongIn(each)(ROOT, `differs from that of ${nameOf(file)}`)
  }
  const definitions = served.map(({ definition }) => definition.metadata.name)
  if (definitions.length > 1) return fail({ reason: 'definitions_ambiguous', kind, definitions })
  const rules = served[0] === undefined ? fileRules : parseRules(served[0].definition, { hosts, ask })
  if (!rules.ok) return rules
  if (rules.value === undefined || fileRules.value === undefined) return wrong(ROOT, 'required')
  // A name that only the file reserves must not be converted as a tenant's, or miss its rotation.
  const entries = listAt(block.value, 'accounts')
  const reserving = fileRules.value.sources.filter((_, index) => reservesName(entries[index]))
  const sources = [...new Set([...rules.value.sources, ...reserving])]
  return ok({
    kind,
    rules: { ...rules.value, sources },
    needsWebhook: needsWebhook(block.value),
    isOnlyInFile: served.length === 0,
  })
}

const reservesName = (entry: unknown): boolean =>
  textAt(entry, 'kind') === 'Static' && textAt(entry, 'owner') === 'platform'

/** What the file and the cluster must agree on. `chartNamesSecrets` changes nothing that is stored. */
const comparable = ({ chartNamesSecrets: _, ...block }: Json = {}): Json => ({
  ...block,
  accounts: listAt(block, 'accounts').filter((entry) => !reservesName(entry)),
})

const needsWebhook = (block: Json): boolean =>
  [own(block, 'format'), ...listAt(block, 'accounts')].some((each) => textAt(each, 'kind') === 'Webhook')

/**
 * Finds the rules of the recorded kinds, in the files or else in the cluster's definitions. A kind that
 * neither has is omitted. Cluster definitions of other kinds are not validated.
 */
export function resolveRecordedKinds(
  recorded: ReadonlySet<string>,
  files: readonly FileDefinition[],
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<readonly ConvertedKind[]> {
  const inFiles = new Set(files.map(({ definition }) => kindOf(definition)))
  const others = inCluster.filter((each) => recorded.has(kindOf(each)) && !inFiles.has(kindOf(each)))
  return kindsToConvert([...files, ...others.map(fromCluster).filter(hasBlock)], inCluster, hosts)
}
