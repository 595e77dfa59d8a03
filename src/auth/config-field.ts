/**
 * Helpers with which `authentication-config.ts` walks through a document and validates its fields. They do not throw.
 * Instead, they append to `problems`, a list that all fields of the document share.
 */
import { isObject, own } from '../core/json.ts'

/**
 * A field of a configuration document. Problems are collected, so that one run reports them all, in the
 * wording of `k8s.io/apimachinery/pkg/util/validation/field`.
 */
export interface ConfigField {
  readonly path: string
  /** The value of the field. Undefined if it is absent or null, which Kubernetes treats alike. */
  readonly value: unknown
  readonly problems: string[]
}

export const enterField = ({ path, value, problems }: ConfigField, key: string): ConfigField => ({
  path: path === '' ? key : `${path}.${key}`,
  value: own(value, key) ?? undefined,
  problems,
})

/** Reports a required field as missing. */
export function required({ path, problems }: ConfigField, detail = ''): void {
  problems.push(`${path}: Required value${detail === '' ? '' : `: ${detail}`}`)
}

/** Reports an invalid value. `shown` replaces the value where it may be secret or long. */
export function reportInvalid({ path, value, problems }: ConfigField, detail: string, shown = value): void {
  problems.push(`${path === '' ? '' : `${path}: `}Invalid value: ${JSON.stringify(shown)}: ${detail}`)
}

/** Reports the field's value as a duplicate. */
export function duplicate({ path, value, problems }: ConfigField): void {
  problems.push(`${path}: Duplicate value: ${JSON.stringify(value)}`)
}

export function reportForbidden({ path, problems }: ConfigField, detail: string): void {
  problems.push(`${path}: Forbidden: ${detail}`)
}

/** Reports unknown keys. Returns false if the field is present but not an object. */
export function checkKeys(field: ConfigField, known: readonly string[]): boolean {
  const { value } = field
  if (value === undefined) return true
  if (!isObject(value)) {
    reportInvalid(field, 'must be an object', '<omitted>')
    return false
  }
  for (const key of Object.keys(value)) {
    if (!known.includes(key)) reportForbidden(enterField(field, key), 'unknown field')
  }
  return true
}

/** Reports a value that is not a string, and treats it as absent. */
export function expectText(field: ConfigField): string | undefined {
  if (field.value === undefined || typeof field.value === 'string') return field.value
  reportInvalid(field, 'must be a string', '<omitted>')
  return undefined
}

/** Reports a value that is not a list, and treats it as empty. */
export function expectList(field: ConfigField): readonly ConfigField[] {
  const { path, value, problems } = field
  if (value === undefined) return []
  if (Array.isArray(value)) {
    return value.map((item: unknown, index) => ({
      path: `${path}[${index}]`,
      value: item ?? undefined,
      problems,
    }))
  }
  reportInvalid(field, 'must be a list', '<omitted>')
  return []
}

export const isFilled = ({ value }: ConfigField): boolean =>
  value !== undefined && value !== '' && !(Array.isArray(value) && value.length === 0)
