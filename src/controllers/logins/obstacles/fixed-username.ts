/** A workload that does not take its username from the Secret: where it has that name, and what its owner can do. */

import type { Consumer } from '../consumers/consumers.ts'
import { allKeys } from '../consumers/uses.ts'
import { hasUsername } from '../secret/placeholders.ts'
import type { RotationSetup } from './setup.ts'

/** Such as DB_USER, PGUSER or WORDPRESS_DATABASE_USER, but not ADMIN_USER. */
const DATABASE_USER_VARIABLE = /(DB|DATABASE|SQL|PG|POSTGRES).*USER/i

/**
 * The variable whose literal value is one account's username. People also write the name of an AccountSet's entry,
 * which lacks the suffix. The database often has that name too, so then the variable's own name must fit.
 */
export function findUsernameVariable({ literals = [] }: Consumer, { accounts }: RotationSetup) {
  const isUsername = (text: string) => accounts.some(({ username }) => username === text)
  const found =
    literals.find(([, value]) => isUsername(value)) ??
    literals.find(([name, value]) => isUsername(`${value}-a`) && DATABASE_USER_VARIABLE.test(name))
  return found && { name: found[0], username: found[1] }
}

const DUAL_PASSWORD_FORMATS = ['caching_sha2_password', 'mysql-native']

/** Only MySQL and MariaDB let one user have two passwords. */
export const allowsDualPassword = (accounts: RotationSetup['accounts']): boolean =>
  accounts.every(({ format = '' }) => DUAL_PASSWORD_FORMATS.includes(format))

/** The field cannot change, so it takes a new entry. */
export const adviseDualPassword = (username = 'USER'): string =>
  `use dualPassword: true, which gives one user two passwords. In an AccountSet, replace the entry with one that has a new name, that field and username: ${username}, and list its -a and -b in spec.credentials.names`

/** An entry with `users: 1` has no suffix. With the suffix in its name, it keeps the user and its password. */
const KEEP_ONE_ACCOUNT =
  "use one account in spec.credentials.names, and remove the account that the application does not use. In an AccountSet, set users: 1, and add the -a or -b of the account that stays to the entry's name and username. New connections then fail during each rotation until the pods are replaced"

export function adviseOnUsername(consumer: Consumer, setup: RotationSetup): string {
  const { accounts } = setup
  const useSecret = adviseOnTemplate(consumer, setup) ?? adviseOnVariable(consumer, setup)
  if (allowsDualPassword(accounts))
    return `${adviseDualPassword(findUsernameVariable(consumer, setup)?.username)}. Or ${useSecret}`
  if (accounts.some(({ isUnknown }) => isUnknown))
    return `on MySQL and MariaDB, use dualPassword: true in the AccountSet. If you do, ignore this warning. On other servers, ${useSecret}. Otherwise, ${KEEP_ONE_ACCOUNT}`
  return `${useSecret}. Otherwise, ${KEEP_ONE_ACCOUNT}`
}

function adviseOnTemplate(consumer: Consumer, { spec }: RotationSetup): string | undefined {
  const keys = allKeys(consumer.uses)
  const [key] =
    Object.entries(spec.secret?.data ?? {}).find(
      ([key, text]) => keys.includes(key) && lacksUsernameBesidePassword(text),
    ) ?? []
  return key && `add {username} to spec.secret.data[${JSON.stringify(key)}]`
}

const lacksUsernameBesidePassword = (template: string): boolean =>
  template.includes('{password}') && template !== '{password}' && !hasUsername(template)

/** A variable may have only one source, so the patch removes the chart's. */
function adviseOnVariable(consumer: Consumer, setup: RotationSetup): string {
  const secretKeyRef = { name: setup.secretName, key: 'username' }
  const literal = findUsernameVariable(consumer, setup)
  const patch = literal
    ? { name: literal.name, value: null, valueFrom: { secretKeyRef } }
    : { name: 'VARIABLE', value: null, valueFrom: { configMapKeyRef: null, secretKeyRef } }
  return `make it take the username from the key "username". If a chart sets the variable, patch it with ${JSON.stringify(patch)}`
}
