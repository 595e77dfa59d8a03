/** Finds the consumers that do not take their username from the Secret, and words the remedy. */

import { type Consumer, kubectlName } from '../consumers/consumers.ts'
import { allKeys, takesAny } from '../consumers/uses.ts'
import { hasUsername } from '../secret/placeholders.ts'
import type { Obstacle } from './obstacle.ts'
import type { Context, Rule } from './rule.ts'
import type { RotationSetup } from './setup.ts'

/**
 * Finds a consumer that takes the password from the Secret but not the username, as in the charts of Harbor, Authelia and
 * Temporal.
 */
export const findFixedUsername: Rule = (consumer, context) => {
  const { changesUsername, passwordKeys, usernameKeys, accounts } = context
  if (!changesUsername) return undefined
  const { variables, files, fixedFiles } = consumer.uses
  const lacksUsername = (keys: readonly string[]) =>
    takesAny(keys, passwordKeys) && !takesAny(keys, usernameKeys)
  const isWholePod = lacksUsername(allKeys(consumer.uses))
  const hasUsernameFile = takesAny([...files, ...fixedFiles], usernameKeys)
  // One container may lack the username although another has it. A mounted username could reach any container.
  const isOneContainer = !hasUsernameFile && variables.some(lacksUsername)
  if (!isWholePod && !isOneContainer) return findLiteralUsername(consumer, context)

  // A plaintext value may be an API key, which needs no username.
  const needsUsername = accounts.every(({ format, isUnknown }) => !isUnknown && format !== 'plaintext')
  const who = isWholePod ? kubectlName(consumer) : `a container of ${kubectlName(consumer)}`
  return {
    reason: 'FixedUsername',
    blocks: isWholePod && needsUsername,
    message: `${who} takes the password from the Secret but not the username, so after a rotation it tries one account with the other's password`,
    remedy: adviseOnUsername(consumer, context),
  }
}

/**
 * Finds a consumer that has an account's username as the literal value of a variable, as in Bitnami's charts, which mount
 * the whole Secret. The value may match by chance, so this only warns.
 */
const findLiteralUsername: Rule = (consumer, context) => {
  const variable = findUsernameVariable(consumer, context)
  if (!variable || !takesAny(allKeys(consumer.uses), context.passwordKeys)) return undefined
  return {
    reason: 'FixedUsername',
    blocks: false,
    message: `${kubectlName(consumer)} has the fixed username ${variable.username} in the variable ${variable.name}, so after a rotation it may try one account with the other's password`,
    remedy: adviseOnUsername(consumer, context),
  }
}

/**
 * Finds the templates in `spec.secret.data` that combine `{password}` with a literal username. The check of the consumers
 * misses these if a pod takes every key, with `envFrom` or a whole volume.
 */
export function findFixedTemplates({
  changesUsername,
  spec,
  accounts,
  usernameKeys,
}: Context): readonly Obstacle[] {
  if (!changesUsername) return []
  return Object.entries(spec.secret?.data ?? {}).flatMap(([key, text]) => {
    const words = text.split(/[^-.\w]/)
    const named = accounts.find(({ username }) => username !== '' && words.includes(username))
    if (!named || !text.includes('{password}') || usernameKeys.has(key)) return []
    const message = `spec.secret.data[${JSON.stringify(key)}] has the fixed username ${named.username}, but the accounts alternate`
    return { reason: 'FixedUsername', blocks: false, message, remedy: 'use {username} in its place' } as const
  })
}

/** Matches variable names such as DB_USER, PGUSER or WORDPRESS_DATABASE_USER, but not ADMIN_USER. */
const DATABASE_USER_VARIABLE = /(DB|DATABASE|SQL|PG|POSTGRES).*USER/i

/**
 * Finds the variable whose literal value is an account's username, or that username without its `-a` suffix, as in the
 * AccountSet's entry. The database often has the same name, so in the second case the variable's name must suggest a user.
 */
function findUsernameVariable({ literals = [] }: Consumer, { accounts }: RotationSetup) {
  const isUsername = (text: string) => accounts.some(({ username }) => username === text)
  const found =
    literals.find(([, value]) => isUsername(value)) ??
    literals.find(([name, value]) => isUsername(`${value}-a`) && DATABASE_USER_VARIABLE.test(name))
  return found && { name: found[0], username: found[1] }
}

const DUAL_PASSWORD_FORMATS = ['caching_sha2_password', 'mysql-native']

/** Whether all accounts have a format of MySQL or MariaDB, the only servers that let one user have two passwords. */
export const allowsDualPassword = (accounts: RotationSetup['accounts']): boolean =>
  accounts.every(({ format = '' }) => DUAL_PASSWORD_FORMATS.includes(format))

/** Explains how to switch to `dualPassword`. That field is immutable, so the AccountSet needs a new entry. */
export const adviseDualPassword = (username = 'USER'): string =>
  `use dualPassword: true, which gives one user two passwords. In an AccountSet, replace the entry with one that has a new name, that field and username: ${username}, and list its -a and -b in spec.credentials.names`

/**
 * Explains how to go back to one account. An entry with `users: 1` adds no suffix, so the suffix must become part of its
 * name to keep the existing user and password.
 */
const KEEP_ONE_ACCOUNT =
  "use one account in spec.credentials.names, and remove the account that the application does not use. In an AccountSet, set users: 1, and add the -a or -b of the account that stays to the entry's name and username. New connections then fail during each rotation until the pods are replaced"

/** Words the remedies that apply: `dualPassword`, taking the username from the Secret, or going back to one account. */
function adviseOnUsername(consumer: Consumer, setup: RotationSetup): string {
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

/**
 * Suggests a patch that takes the username from the Secret. A variable can have only one source, so the patch removes the
 * one that the chart sets.
 */
function adviseOnVariable(consumer: Consumer, setup: RotationSetup): string {
  const secretKeyRef = { name: setup.secretName, key: 'username' }
  const literal = findUsernameVariable(consumer, setup)
  const patch = literal
    ? { name: literal.name, value: null, valueFrom: { secretKeyRef } }
    : { name: 'VARIABLE', value: null, valueFrom: { configMapKeyRef: null, secretKeyRef } }
  return `make it take the username from the key "username". If a chart sets the variable, patch it with ${JSON.stringify(patch)}`
}
