/**
 * Validates the credentials block (`spec.credentials`) of an ApplicationDefinition, and turns it into the
 * `CredentialRules` of `rules.ts`. The `read…` functions throw a `FieldError`, which `parseRules` returns as a failure.
 */
import { canonicalJson, filledAt, isObject, type Json, listAt, own, parseJson, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { fingerprint } from '../core/text.ts'
import type { NamedFormat } from '../formats/format.ts'
import { formats } from '../formats/index.ts'
import { isDataKey, isDnsSubdomain } from '../k8s/names.ts'
import type { ApplicationDefinition } from '../k8s/objects.ts'
import { type ReportProblem, ROOT, readBlock } from './block.ts'
import { checkFields, FieldError } from './fields.ts'
import { labelProblem } from './labels.ts'
import type { BoundSource, CredentialRules, Legacy } from './rules.ts'
import { selectsAccountSecrets } from './secret-selectors.ts'
import { sourceKinds } from './sources/index.ts'
import { isPath, readPath } from './values.ts'
import { NO_WEBHOOKS, type WebhookContext, type Webhooks } from './webhook.ts'
import { readWebhookFormat } from './webhook-format.ts'

/**
 * Parses a definition's credentials block. Undefined if it has none: the kind is not served. Fails with
 * `definition_wrong`. Unknown fields are errors, because one from a newer version might declare a platform
 * account.
 */
export function parseRules(
  definition: ApplicationDefinition,
  webhooks: Webhooks = NO_WEBHOOKS,
): Result<CredentialRules | undefined> {
  const { name } = definition.metadata
  const wrong: ReportProblem = (field, problem) =>
    fail({ reason: 'definition_wrong', definition: name, field, problem })
  const block = readBlock(definition, wrong)
  if (!block.ok) return block
  try {
    return ok(block.value && readRules(block.value, definition.spec, { definition: name, webhooks }))
  } catch (error) {
    if (error instanceof FieldError) return wrong(error.field, error.message)
    throw error
  }
}

function readRules(block: Json, spec: unknown, context: WebhookContext): CredentialRules {
  if (Object.hasOwn(block, 'status')) throw new FieldError(`${ROOT}.status`, 'is reserved')
  checkFields(
    block,
    ['format', 'secretLabels', 'valuesPath', 'chartNamesSecrets', 'accounts', 'legacy'],
    ROOT,
  )
  const format = readFormat(block.format, context)
  const chartNamesSecrets = block.chartNamesSecrets ?? false
  if (typeof chartNamesSecrets !== 'boolean')
    throw new FieldError(`${ROOT}.chartNamesSecrets`, 'must be true or false')
  const parsedSchema = parseJson(textAt(spec, 'application', 'openAPISchema') ?? '')
  const schema = isObject(parsedSchema) ? parsedSchema : undefined
  const rules = {
    definition: context.definition,
    plural: filledAt(spec, 'application', 'plural'),
    format,
    secretLabels: readSecretLabels(block.secretLabels ?? {}),
    valuesPath: readValuesPath(block.valuesPath, format),
    chartNamesSecrets,
    sources: readSources(block.accounts, context),
    legacy: readLegacy(block.legacy ?? {}),
    schema,
    declaredBy: fingerprintOf(block.accounts, schema),
  }
  const kind = textAt(spec, 'application', 'kind') ?? ''
  if (selectsAccountSecrets(own(spec, 'secrets'), kind, rules.secretLabels)) {
    throw new FieldError('spec.secrets', 'selects account Secrets, which no tenant may read')
  }
  return rules
}

function readFormat(value: unknown, context: WebhookContext): NamedFormat {
  const path = `${ROOT}.format`
  if (!isObject(value)) throw new FieldError(path, 'required: an object such as {name: scram-sha-256}')
  const kind = own(value, 'kind') ?? 'BuiltIn'
  if (kind !== 'BuiltIn' && kind !== 'Webhook')
    throw new FieldError(`${path}.kind`, 'must be BuiltIn or Webhook')
  checkFields(value, kind === 'Webhook' ? ['kind', 'name', 'webhook'] : ['kind', 'name'], path)
  if (kind === 'Webhook') return readWebhookFormat(value, path, context)
  const format = formats.get(textAt(value, 'name') ?? '')
  if (format !== undefined) return format
  throw new FieldError(`${path}.name`, `unknown format; use one of ${[...formats.keys()].join(', ')}`)
}

function readSecretLabels(value: unknown): Readonly<Record<string, string>> {
  if (!isObject(value)) throw new FieldError(`${ROOT}.secretLabels`, 'must be a map of strings')
  for (const key of Object.keys(value)) {
    const problem = labelProblem(key, own(value, key))
    if (problem !== undefined) throw new FieldError(`${ROOT}.secretLabels[${JSON.stringify(key)}]`, problem)
  }
  return value as Readonly<Record<string, string>>
}

/**
 * Validates `valuesPath`. It must start with `_`, because tenants cannot set such a key. The format must not store
 * plaintext, because Helm history keeps values forever.
 */
function readValuesPath(value: unknown, format: NamedFormat): string | undefined {
  const path = `${ROOT}.valuesPath`
  if (value === undefined) return undefined
  if (!isPath(value)) throw new FieldError(path, 'must be a dotted path')
  if (!value.startsWith('_')) throw new FieldError(path, 'must start with "_", which tenants cannot set')
  if (format.storesPlaintext)
    throw new FieldError(path, `format ${format.name} would put passwords into Helm history`)
  if (format.neverInValues)
    throw new FieldError(path, `values of format ${format.name} would reach the chart as something else`)
  return value
}

const MAX_SOURCES = 64
const MAX_EXPRESSIONS = 4

function readSources(value: unknown, context: WebhookContext): readonly BoundSource[] {
  const path = `${ROOT}.accounts`
  if (!Array.isArray(value) || value.length === 0)
    throw new FieldError(path, 'required: at least one account source')
  if (value.length > MAX_SOURCES) throw new FieldError(path, `must have at most ${MAX_SOURCES} items`)
  // Each expression may use up the whole budget of an evaluation, for every release.
  if (value.filter((entry) => textAt(entry, 'kind') === 'Expression').length > MAX_EXPRESSIONS) {
    throw new FieldError(path, `must have at most ${MAX_EXPRESSIONS} expressions`)
  }
  return value.map((entry, index) => readSource(entry, `${path}[${index}]`, context))
}

function readSource(entry: unknown, path: string, context: WebhookContext): BoundSource {
  if (!isObject(entry)) throw new FieldError(path, 'must be an object')
  const source = sourceKinds.get(textAt(entry, 'kind') ?? '')
  if (!source) throw new FieldError(`${path}.kind`, `must be one of ${[...sourceKinds.keys()].join(', ')}`)
  checkFields(entry, ['kind', ...source.fields], path)
  return { kind: source.kind, ...source.parse(entry, path, context) }
}

/**
 * Reads the `legacy` block, which locates the passwords of the platform's old charts. It defaults to the Secret
 * `{release}-credentials`, keyed by username.
 */
function readLegacy(block: unknown): Legacy {
  const path = `${ROOT}.legacy`
  if (!isObject(block)) throw new FieldError(path, 'must be an object')
  checkFields(block, ['secretName', 'key'], path)
  const secretName = own(block, 'secretName') ?? '{release}-credentials'
  const key = own(block, 'key') ?? undefined
  if (!isNameTemplate(secretName)) {
    throw new FieldError(
      `${path}.secretName`,
      'must be the name of a Secret, such as {release}-auth; the only placeholders are {release} and one {user}',
    )
  }
  if (key !== undefined && (typeof key !== 'string' || !isDataKey(key))) {
    throw new FieldError(`${path}.key`, 'must be a key of a Secret')
  }
  const isPerUser = secretName.includes('{user}')
  return {
    isPerUser,
    secretName: (release) => secretName.replaceAll('{release}', release),
    key: (username) => key ?? (isPerUser ? 'password' : username),
  }
}

const LONGEST_RELEASE = 'r'.repeat(63)

/** Whether the template gives a valid Secret name even for the longest release name. `{user}` may appear once. */
const isNameTemplate = (value: unknown): value is string =>
  typeof value === 'string' &&
  isDnsSubdomain(value.replaceAll('{release}', LONGEST_RELEASE).replace('{user}', 'u'))

/** A fingerprint of the account sources and of the schema defaults that enable them. */
function fingerprintOf(accounts: unknown, schema: Json | undefined): string {
  const switches = listAt(accounts).map((entry) => {
    const when = textAt(entry, 'when')
    return when === undefined ? null : (readPath({}, when, schema) ?? null)
  })
  return fingerprint(canonicalJson({ accounts, switches }) ?? '')
}
