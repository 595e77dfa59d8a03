/**
 * The account source for a chart that takes its users as a map by username. `resolve` returns the accounts of a
 * HelmRelease, and `entries` locates each user in its values. See `Owner` and `Entry` in `../rules.ts`.
 */
import { at, isObject, own } from '../../core/json.ts'
import { ok } from '../../core/result.ts'
import { FieldError } from '../fields.ts'
import type { Declared, Malformed } from '../rules.ts'
import { isPath, readPath, requiresPassword, schemaAt, typeCause, wrongType } from '../values.ts'
import { readOwner, type SourceKind } from './source.ts'

/** `{kind: ValuesMap, path: users}`: one account for each key of a map in the values, unless it is `null`. */
export const valuesMap: SourceKind = {
  kind: 'ValuesMap',
  fields: ['path', 'owner'],
  parse(entry, field) {
    const { path } = entry
    if (!isPath(path)) throw new FieldError(`${field}.path`, 'must be a dotted path, such as users')
    const owner = readOwner(entry, field)
    return {
      async resolve({ values }) {
        const found = readPath(values, path)
        if (!found.ok) return found
        const map = found.value ?? {}
        if (!isObject(map)) return wrongType(path, 'a map of users', map)
        const accounts: Declared[] = []
        const malformed: Malformed[] = []
        for (const [username, user] of Object.entries(map)) {
          if (isObject(user)) accounts.push({ username, owner })
          else if (user !== null) {
            const cause = typeCause(`${path}[${JSON.stringify(username)}]`, 'a map', user)
            malformed.push({ username, cause })
          }
        }
        return ok({ accounts, malformed })
      },
      entries({ values, schema }) {
        const found = readPath(values, path)
        if (!found.ok || !isObject(found.value)) return []
        const node = schemaAt(schema, path)
        return Object.entries(found.value).map(([username, user]) => {
          const hasPassword =
            owner === 'tenant' &&
            own(user, 'password') !== undefined &&
            !requiresPassword(at(node, 'properties', username) ?? own(node, 'additionalProperties'))
          return { username, within: path, key: username, hasPassword }
        })
      },
    }
  },
}
