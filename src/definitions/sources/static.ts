import { ok } from '../../core/result.ts'
import { FieldError } from '../fields.ts'
import { usernameProblem } from '../rules.ts'
import { isPath, readPath, wrongType } from '../values.ts'
import { readOwner, type SourceKind } from './source.ts'

/** `{kind: Static, name: default, when: authEnabled}`: one fixed account, optionally behind a setting. */
export const staticAccount: SourceKind = {
  kind: 'Static',
  fields: ['name', 'owner', 'when'],
  parse(entry, field) {
    const { name: username, when } = entry
    if (typeof username !== 'string') throw new FieldError(`${field}.name`, 'must be a username')
    const problem = usernameProblem(username)
    if (problem !== undefined) throw new FieldError(`${field}.name`, problem)
    const accounts = [{ username, owner: readOwner(entry, field) }]
    if (when === undefined) return { resolve: async () => ok({ accounts, malformed: [] }) }
    if (!isPath(when)) throw new FieldError(`${field}.when`, 'must be a dotted path, such as authEnabled')
    return {
      when,
      async resolve({ values, schema }) {
        const setting = readPath(values, when, schema)
        if (!setting.ok) return setting
        const { value: isOn = true } = setting
        if (typeof isOn !== 'boolean' && isOn !== null) return wrongType(when, 'true or false', isOn)
        return ok({ accounts: isOn ? accounts : [], malformed: [] })
      },
    }
  },
}
