/**
 * Gives the keys that `--to-secret` writes their own field manager. Flux's kustomize-controller takes over the fields
 * of every manager whose name starts with `kubectl`, and then removes those that are not in Git. In a Secret that Flux
 * also applies, that would remove the only copy of the password.
 */
import { isObject, type Json, own } from '../../src/core/json.ts'

export const FIELD_MANAGER = 'mintonce-to-secret'

export interface ManagedFields {
  readonly manager?: string
  readonly fieldsV1?: Json
}

const OUR_KEYS = ['f:username', 'f:password']

const OURS = {
  manager: FIELD_MANAGER,
  operation: 'Update',
  apiVersion: 'v1',
  fieldsType: 'FieldsV1',
  fieldsV1: { 'f:data': Object.fromEntries(OUR_KEYS.map((key) => [key, {}])) },
}

/**
 * Returns `managedFields` with the username and password keys moved from kubectl's managers to ours. An update takes
 * over only the fields that it changes, so an unchanged username would still belong to the kubectl that wrote it.
 */
export function claimKeys(entries: readonly ManagedFields[] = []): readonly ManagedFields[] {
  const others = entries.filter(({ manager }) => manager !== FIELD_MANAGER)
  return [
    ...others.map((entry) => (entry.manager?.startsWith('kubectl') ? withoutOurKeys(entry) : entry)),
    OURS,
  ]
}

function withoutOurKeys(entry: ManagedFields): ManagedFields {
  const data = own(entry.fieldsV1, 'f:data')
  if (!isObject(data)) return entry
  const kept = Object.entries(data).filter(([key]) => !OUR_KEYS.includes(key))
  // An empty object would claim `data` itself.
  const rest = kept.length > 0 ? Object.fromEntries(kept) : undefined
  return { ...entry, fieldsV1: { ...entry.fieldsV1, 'f:data': rest } }
}
