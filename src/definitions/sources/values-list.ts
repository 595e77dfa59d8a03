/**
 * The account source for a chart that takes its users as a list. `parse` runs on the source's settings in the
 * ApplicationDefinition, and the functions that it returns run on the values of each HelmRelease. `owner` applies to
 * the whole list. With `tenant`, the default, each user gets an account Secret and can be minted. With `platform`, the
 * usernames are only reserved: they get no account Secret and cannot be minted.
 */
import type { Cause } from '../../core/failure.ts'
import { isObject, own, textAt } from '../../core/json.ts'
import { ok } from '../../core/result.ts'
import { FieldError } from '../fields.ts'
import type { Declared, Malformed } from '../rules.ts'
import { isPath, readPath, requiresPassword, schemaAt, typeCause, wrongType } from '../values.ts'
import { readOwner, type SourceKind } from './source.ts'

/**
 * `{kind: ValuesList, path: accounts, nameField: name}`: one account for each item of a list in the values.
 * Without `nameField`, the items are usernames. `null` items are ignored, and a malformed item does not
 * affect the others.
 */
export const valuesList: SourceKind = {
  kind: 'ValuesList',
  fields: ['path', 'nameField', 'owner'],
  parse(entry, field) {
    const { path, nameField } = entry
    if (!isPath(path)) throw new FieldError(`${field}.path`, 'must be a dotted path, such as accounts')
    if (nameField !== undefined && (typeof nameField !== 'string' || nameField === '')) {
      throw new FieldError(`${field}.nameField`, 'must be the field that holds the username, such as name')
    }
    const owner = readOwner(entry, field)
    const usernameIn = (item: unknown) => (nameField === undefined ? textAt(item) : textAt(item, nameField))
    return {
      /** Returns the accounts that the list declares, and the items that have no username. */
      async resolve({ values }) {
        const found = readPath(values, path)
        if (!found.ok) return found
        const list = found.value ?? []
        if (!Array.isArray(list)) return wrongType(path, 'a list of users', list)
        const accounts: Declared[] = []
        const malformed: Malformed[] = []
        for (const [index, item] of list.entries()) {
          const username = usernameIn(item)
          if (username !== undefined) accounts.push({ username, owner })
          else if (item !== null) malformed.push({ cause: whyNameless(item, `${path}[${index}]`, nameField) })
        }
        return ok({ accounts, malformed })
      },
      /**
       * Returns where each item is in the values, and whether it has a plaintext `password` that may be removed.
       * Admission and conversion use this to remove such passwords, and messages use it to name an item's field.
       */
      entries({ values, schema }) {
        const found = readPath(values, path)
        if (!found.ok || !Array.isArray(found.value)) return []
        const isRequired = requiresPassword(own(schemaAt(schema, path), 'items'))
        // Items without a username count, because they can still hold a plaintext password.
        return found.value.map((item, key) => {
          const hasPassword = owner === 'tenant' && own(item, 'password') !== undefined && !isRequired
          return { username: usernameIn(item) ?? '', within: path, key, hasPassword }
        })
      },
    }
  },
}

function whyNameless(item: unknown, path: string, nameField: string | undefined): Cause {
  if (nameField === undefined) return typeCause(path, 'a username', item)
  if (!isObject(item)) return typeCause(path, 'a map', item)
  const field = `${path}.${nameField}`
  return own(item, nameField) === undefined
    ? { reason: 'FieldValueRequired', field: `spec.values.${field}`, message: 'must be a username' }
    : typeCause(field, 'a username', item[nameField])
}
