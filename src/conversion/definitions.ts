import { isSameJson, type Json, own, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { ROOT, readBlock, type Wrong } from '../definitions/block.ts'
import { parseRules } from '../definitions/parse.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { Webhooks } from '../definitions/webhook.ts'
import type { ApplicationDefinition } from '../k8s/objects.ts'

export interface FileDefinition {
  readonly file: string
  readonly definition: ApplicationDefinition
}

export interface ConvertedKind {
  readonly kind: string
  readonly rules: CredentialRules
  /** The format or an account source is a webhook, so the kind cannot be converted. */
  readonly needsWebhook: boolean
}

/**
 * Reads the kinds to convert from definition files, because the cluster's definitions usually have no
 * credentials block yet. If one does, it must match the file. Fails with `definition_wrong` or
 * `definitions_ambiguous`.
 */
export function kindsToConvert(
  files: readonly FileDefinition[],
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<readonly ConvertedKind[]> {
  const kinds: ConvertedKind[] = []
  for (const [kind, found] of Map.groupBy(files, ({ definition }) => kindOf(definition))) {
    const [first, second] = found
    if (first === undefined) continue
    if (second !== undefined) {
      return fail({ reason: 'definitions_ambiguous', kind, definitions: found.map(placeOf) })
    }
    const cluster = inCluster.filter((each) => kindOf(each) === kind)
    const read = kindOfFile(kind, first, cluster, hosts)
    if (!read.ok) return read
    kinds.push(read.value)
  }
  return ok(kinds)
}

const kindOf = ({ spec }: ApplicationDefinition): string => textAt(spec, 'application', 'kind') ?? ''

const placeOf = ({ file, definition }: FileDefinition): string => `${definition.metadata.name} in ${file}`

function kindOfFile(
  kind: string,
  ofFile: FileDefinition,
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<ConvertedKind> {
  const wrong: Wrong = (field, problem) =>
    fail({ reason: 'definition_wrong', definition: placeOf(ofFile), field, problem })
  if (kind === '') return wrong('spec.application.kind', 'required')
  const block = readBlock(ofFile.definition, wrong)
  if (!block.ok) return block
  if (block.value === undefined) return wrong(ROOT, 'required: it says what is to be converted')
  const webhooks: Webhooks = {
    hosts,
    ask: async () => ({ ok: false, why: 'a conversion does not call webhooks' }),
  }
  const ownRules = parseRules(named(ofFile), webhooks)
  if (!ownRules.ok) return ownRules
  const served = servedIn(kind, inCluster, block.value, ofFile)
  if (!served.ok) return served
  const rules = served.value === undefined ? ownRules : parseRules(served.value, webhooks)
  if (!rules.ok) return rules
  if (rules.value === undefined) return wrong(ROOT, 'required')
  return ok({ kind, rules: rules.value, needsWebhook: needsWebhook(block.value) })
}

/** Adds the file to the name, for error messages. */
const named = (ofFile: FileDefinition): ApplicationDefinition => ({
  ...ofFile.definition,
  metadata: { ...ofFile.definition.metadata, name: placeOf(ofFile) },
})

/**
 * The cluster's definition of a kind, if it has a credentials block. Fails if that differs from the file's.
 */
function servedIn(
  kind: string,
  inCluster: readonly ApplicationDefinition[],
  block: Json,
  ofFile: FileDefinition,
): Result<ApplicationDefinition | undefined> {
  const served: ApplicationDefinition[] = []
  for (const definition of inCluster) {
    const { name } = definition.metadata
    const wrong: Wrong = (field, problem) =>
      fail({ reason: 'definition_wrong', definition: `${name} in the cluster`, field, problem })
    const own = readBlock(definition, wrong)
    if (!own.ok) return own
    if (own.value === undefined) continue
    if (!isSameJson(own.value, block)) return wrong(ROOT, `differs from that of ${placeOf(ofFile)}`)
    served.push(definition)
  }
  if (served.length > 1) {
    return fail({
      reason: 'definitions_ambiguous',
      kind,
      definitions: served.map(({ metadata }) => metadata.name),
    })
  }
  return ok(served[0])
}

function needsWebhook(block: Json): boolean {
  const accounts = own(block, 'accounts')
  const isWebhook = (value: unknown) => textAt(value, 'kind') === 'Webhook'
  return isWebhook(own(block, 'format')) || (Array.isArray(accounts) && accounts.some(isWebhook))
}

/**
 * Finds the rules of the recorded kinds, in the files or else in the cluster's definitions. A kind that
 * neither has is omitted. Cluster definitions of other kinds are not validated.
 */
export function kindsOfRecord(
  recorded: ReadonlySet<string>,
  files: readonly FileDefinition[],
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<ReadonlyMap<string, ConvertedKind>> {
  const inFiles = new Set(files.map(({ definition }) => kindOf(definition)))
  const served = inCluster
    .filter((definition) => {
      const kind = kindOf(definition)
      return recorded.has(kind) && !inFiles.has(kind) && hasBlock(definition)
    })
    .map((definition) => ({ file: 'the cluster', definition }))
  const kinds = kindsToConvert([...files, ...served], inCluster, hosts)
  return kinds.ok ? ok(new Map(kinds.value.map((each) => [each.kind, each]))) : kinds
}

/** An unreadable block counts, so that its error is reported. */
function hasBlock(definition: ApplicationDefinition): boolean {
  const wrong: Wrong = (field, problem) => ({
    ok: false,
    failure: { reason: 'definition_wrong', definition: definition.metadata.name, field, problem },
  })
  const block = readBlock(definition, wrong)
  return !block.ok || block.value !== undefined
}
