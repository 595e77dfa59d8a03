import { isObject, type Json, own, textAt, textsOf } from '../core/json.ts'

/** A label that is always present, but whose value is not known in advance. */
const ANY = Symbol('any')
/** A label that the platform may add at admission. */
const STAMPED = Symbol('stamped')
type Label = string | typeof ANY | typeof STAMPED | undefined

/** `maybe`: it depends on the application's name, or on labels added later. */
type Match = 'no' | 'maybe' | 'sure'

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
  return selects(secrets, { labels, nameOf: mayBeAccountSecret })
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
  return selects(secrets, { labels, nameOf: (template) => nameMatchOf(template, selected) })
}

interface Selected {
  readonly labels: ReadonlyMap<string, Label>
  readonly nameOf: (template: string) => Match
}

function selects(secrets: unknown, selected: Selected): boolean {
  const included = listAt(secrets, 'include').some((selector) => matchOf(selector, selected) !== 'no')
  return included && !listAt(secrets, 'exclude').some((selector) => matchOf(selector, selected) === 'sure')
}

/** Treats any other value as a list of one. */
const listAt = (value: unknown, key: string): readonly unknown[] => {
  const list = own(value, key) ?? []
  return Array.isArray(list) ? list : [list]
}

function matchOf(selector: unknown, { labels, nameOf }: Selected): Match {
  if (!isObject(selector)) return 'maybe'
  return weakest([...labelMatches(selector, labels), nameMatch(selector, nameOf)])
}

const weakest = (matches: readonly Match[]): Match => {
  if (matches.includes('no')) return 'no'
  return matches.includes('maybe') ? 'maybe' : 'sure'
}

/** A missing list matches every name. An empty list matches none, but a tool might drop it. */
function nameMatch(selector: Json, nameOf: Selected['nameOf']): Match {
  if (own(selector, 'resourceNames') === undefined) return 'sure'
  const names = listAt(selector, 'resourceNames')
  if (names.length === 0) return 'maybe'
  if (!Array.isArray(own(selector, 'resourceNames'))) return 'maybe'
  const matches = names.map((name) => (typeof name === 'string' ? nameOf(name) : 'maybe'))
  return matches.find((match) => match === 'sure') ?? matches.find((match) => match === 'maybe') ?? 'no'
}

/** The template fields of `internal/lineagecontrollerwebhook/matcher.go`. Their values contain no dot. */
const FIELD = /\{\{-?\s*\.(name|kind|namespace)\s*-?\}\}/g

/** Whether a template could stand for `<release>.<account>.account`, whose first two parts hold no dot. */
function mayBeAccountSecret(template: string): Match {
  const text = template.replaceAll(FIELD, 'x').trim()
  return text.includes('{{') || /^[^.]+\.[^.]+\.account$/.test(text) ? 'maybe' : 'no'
}

/** A template that uses more than plain fields could produce any name. */
function nameMatchOf(template: string, { name, namespace, application }: SelectedSecret): Match {
  const fields = { name: application.name, kind: application.kind.toLowerCase(), namespace }
  const text = template.replaceAll(FIELD, (_whole, field: keyof typeof fields) => fields[field]).trim()
  if (text.includes('{{')) return 'maybe'
  return text === name ? 'sure' : 'no'
}

function labelMatches(selector: Json, labels: ReadonlyMap<string, Label>): readonly Match[] {
  const exact = own(selector, 'matchLabels') ?? {}
  const pairs = isObject(exact) ? Object.keys(exact) : []
  return [
    ...(isObject(exact) ? [] : ['maybe' as const]),
    ...pairs.map((key) => valueMatch(labels.get(key), [textAt(exact, key) ?? ''])),
    ...listAt(selector, 'matchExpressions').map((expression) => expressionMatch(expression, labels)),
  ]
}

function valueMatch(label: Label, values: readonly string[]): Match {
  if (typeof label === 'symbol') return 'maybe'
  return label !== undefined && values.includes(label) ? 'sure' : 'no'
}

function presence(label: Label): Match {
  if (label === STAMPED) return 'maybe'
  return label === undefined ? 'no' : 'sure'
}

function expressionMatch(expression: unknown, labels: ReadonlyMap<string, Label>): Match {
  const label = labels.get(textAt(expression, 'key') ?? '')
  switch (textAt(expression, 'operator')) {
    case 'In':
      return valueMatch(label, textsOf(own(expression, 'values')))
    case 'NotIn':
      return opposite(valueMatch(label, textsOf(own(expression, 'values'))))
    case 'Exists':
      return presence(label)
    case 'DoesNotExist':
      return opposite(presence(label))
    default:
      // Unknown operator: assume the worst.
      return 'maybe'
  }
}

const opposite = (match: Match): Match => {
  if (match === 'maybe') return 'maybe'
  return match === 'no' ? 'sure' : 'no'
}
