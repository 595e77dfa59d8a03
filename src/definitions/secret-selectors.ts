/**
 * Evaluates `spec.secrets` of an ApplicationDefinition: the `include` and `exclude` selectors by which Cozystack
 * decides which Secrets a tenant sees. `parse.ts` uses it to reject a definition that would expose account Secrets.
 * Conversion and CA publishing use it to check one existing Secret.
 */
import { isObject, type Json, own, textAt, textsOf } from '../core/json.ts'

/** Stands for a label that is always present, but whose value is not known in advance. */
const ANY = Symbol('any')
/** Stands for a label that the platform may add at admission. */
const STAMPED = Symbol('stamped')
type Label = string | typeof ANY | typeof STAMPED | undefined

/**
 * The result of a match: NO, MAYBE or YES. MAYBE is needed because a match may depend on the application's name, or on
 * labels added later. A minus sign negates a result.
 */
type Match = number
const [NO, MAYBE, YES] = [-1, 0, 1]
const all = (matches: readonly Match[]): Match => matches.reduce((a, b) => Math.min(a, b), YES)
const any = (matches: readonly Match[]): Match => matches.reduce((a, b) => Math.max(a, b), NO)

/**
 * Whether a definition's `spec.secrets` could show an account Secret to tenants. A selector needs both its
 * labels and its names to match; any inclusion is enough, and an exclusion wins. When in doubt, as with a
 * malformed selector, an inclusion counts and an exclusion does not.
 */
export function selectsAccountSecrets(
  secrets: unknown,
  kind: string,
  secretLabels: Readonly<Record<string, string>>,
): boolean {
  const labels = new Map<string, Label>([
    ...Object.entries(secretLabels),
    ['credentials.cozystack.io/account', 'true'],
    ['apps.cozystack.io/application.group', 'apps.cozystack.io'],
    ['apps.cozystack.io/application.kind', kind],
    ['apps.cozystack.io/application.name', ANY],
    ['internal.cozystack.io/managed-by-cozystack', STAMPED],
    ['internal.cozystack.io/tenantresource', STAMPED],
  ])
  return selects(secrets, labels, mayBeAccountSecret)
}

export interface SelectedSecret {
  readonly name: string
  readonly namespace: string
  readonly labels: Readonly<Record<string, string>>
  readonly application: { readonly name: string; readonly kind: string }
}

/** Whether a definition's `spec.secrets` selects this Secret, with its current labels. */
export function selectsSecret(secrets: unknown, selected: SelectedSecret): boolean {
  const labels = new Map<string, Label>(Object.entries(selected.labels))
  return selects(secrets, labels, (template) => nameMatchOf(template, selected))
}

type Labels = ReadonlyMap<string, Label>
type NameMatcher = (template: string) => Match

function selects(secrets: unknown, labels: Labels, matchName: NameMatcher): boolean {
  const match = (selector: unknown) =>
    isObject(selector) ? all([...labelMatches(selector, labels), nameMatch(selector, matchName)]) : MAYBE
  const bestOf = (key: string) => any(listAt(secrets, key).map(match))
  return bestOf('include') !== NO && bestOf('exclude') !== YES
}

/** Returns the list at a key. A missing value gives an empty list, and any other value a list of one. */
const listAt = (value: unknown, key: string): readonly unknown[] => {
  const list = own(value, key) ?? []
  return Array.isArray(list) ? list : [list]
}

/**
 * Matches the `resourceNames` of a selector. A missing list matches every name. An empty list matches none, but counts
 * as MAYBE because a tool might drop it.
 */
function nameMatch({ resourceNames: names }: Json, matchName: NameMatcher): Match {
  if (names === undefined) return YES
  if (!Array.isArray(names) || names.length === 0) return MAYBE
  return any(names.map((name) => (typeof name === 'string' ? matchName(name) : MAYBE)))
}

/** The template fields of `internal/lineagecontrollerwebhook/matcher.go`. Their values contain no dot. */
const FIELD = /\{\{-?\s*\.(name|kind|namespace)\s*-?\}\}/g

/** Whether a template could stand for `<release>.<account>.account`, whose first two parts hold no dot. */
function mayBeAccountSecret(template: string): Match {
  const text = template.replaceAll(FIELD, 'x').trim()
  return text.includes('{{') || /^[^.]+\.[^.]+\.account$/.test(text) ? MAYBE : NO
}

/** Matches a name template against this Secret. A template that uses more than plain fields could produce any name. */
function nameMatchOf(template: string, { name, namespace, application }: SelectedSecret): Match {
  const fields = { name: application.name, kind: application.kind.toLowerCase(), namespace }
  const text = template.replaceAll(FIELD, (_whole, field: keyof typeof fields) => fields[field]).trim()
  if (text.includes('{{')) return MAYBE
  return text === name ? YES : NO
}

function labelMatches(selector: Json, labels: Labels): readonly Match[] {
  const exact = own(selector, 'matchLabels') ?? {}
  const pairs = isObject(exact) ? Object.keys(exact) : []
  return [
    ...(isObject(exact) ? [] : [MAYBE]),
    ...pairs.map((key) => valueMatch(labels.get(key), [textAt(exact, key) ?? ''])),
    ...listAt(selector, 'matchExpressions').map((expression) => expressionMatch(expression, labels)),
  ]
}

function valueMatch(label: Label, values: readonly string[]): Match {
  if (typeof label === 'symbol') return MAYBE
  return label !== undefined && values.includes(label) ? YES : NO
}

function presence(label: Label): Match {
  if (label === STAMPED) return MAYBE
  return label === undefined ? NO : YES
}

function expressionMatch(expression: unknown, labels: Labels): Match {
  const label = labels.get(textAt(expression, 'key') ?? '')
  switch (textAt(expression, 'operator')) {
    case 'In':
      return valueMatch(label, textsOf(own(expression, 'values')))
    case 'NotIn':
      return -valueMatch(label, textsOf(own(expression, 'values')))
    case 'Exists':
      return presence(label)
    case 'DoesNotExist':
      return -presence(label)
    default:
      // Unknown operator: assume the worst.
      return MAYBE
  }
}
