/** Reads the settings for publishing trust anchors, which `platform/trust-anchor/` implements. */
import { isObject, own, parseJson } from '../core/json.ts'
import { type AnchorNames, DEFAULT_NAMES, type NameRule, nameRuleOf } from '../platform/trust-anchor/names.ts'
import type { AnchorSettings } from '../platform/trust-anchor/services.ts'
import type { VariableReader } from './reader.ts'

const ENABLED = 'MINTONCE_TRUST_ANCHORS'
const LABELS = 'MINTONCE_TRUST_ANCHOR_LABELS'
const NAMES = 'MINTONCE_TRUST_ANCHOR_NAMES'

/** Returns undefined if publishing is off. */
export function readAnchors(read: VariableReader): AnchorSettings | undefined {
  const [isOn, labels, names] = [read.isOn(ENABLED), read.isOn(LABELS), readNames(read)]
  if (isOn) return { labels, names }
  if (labels) read.reject(LABELS, `needs ${ENABLED}=on`)
  if (names.size > 0) read.reject(NAMES, `needs ${ENABLED}=on`)
  return undefined
}

/** An application kind, which must also be a valid label value. */
const KIND = /^[A-Z][A-Za-z0-9]{0,62}$/

/** Reads the naming rules for CA Secrets: `default`, or a JSON table that replaces the default one. */
function readNames(read: VariableReader): AnchorNames {
  const text = read.text(NAMES)
  if (!text) return new Map()
  if (text === 'default') return DEFAULT_NAMES
  const table = parseJson(text)
  const entries = isObject(table) ? Object.entries(table) : []
  const rules = new Map<string, NameRule>()
  for (const [kind, value] of entries) {
    const rule = ruleOf(value)
    if (rule && KIND.test(kind)) rules.set(kind, rule)
  }
  if (rules.size > 0 && rules.size === entries.length) return rules
  read.reject(
    NAMES,
    'must be default, or JSON such as {"Postgres":{"source":"{release}-ca","key":"ca.crt"}}: ' +
      'for each application kind, a Secret name that contains {release} once, and a key in that Secret',
  )
  return new Map()
}

/** Parses one naming rule. Undefined if it is invalid or has an unknown field, which catches typos. */
function ruleOf(value: unknown): NameRule | undefined {
  if (!isObject(value) || Object.keys(value).some((field) => field !== 'source' && field !== 'key'))
    return undefined
  return nameRuleOf(own(value, 'source'), own(value, 'key'))
}
