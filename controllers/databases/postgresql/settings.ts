/** The SQL for a role's settings. */

import type { SettingSql } from '../driver.ts'
import type { Setting } from '../setting.ts'
import { identifier, literal } from './client.ts'
import { isSetByExtension, toExtensionPath } from './extension-paths.ts'
import { printSql } from './printed-sql.ts'

const alterRole = (role: string, { database }: Setting): string =>
  `ALTER ROLE ${identifier(role)}${database === undefined ? '' : ` IN DATABASE ${identifier(database)}`}`

export const quoteSettingName = (name: string): string => name.split('.').map(identifier).join('.')

const nameOf = ({ name }: Setting): string => quoteSettingName(name)

export const resetSetting = (role: string, setting: Setting): string =>
  `${alterRole(role, setting)} RESET ${nameOf(setting)};`

/** The settings whose value is a list of names. If such a value were set as one string, it would become a single name. */
const LISTS = ['search_path', 'temp_tablespaces', 'session_preload_libraries', 'local_preload_libraries']

/**
 * Splits the value of a list setting into names. Like the server, it lowercases only the ASCII letters of an unquoted
 * name.
 */
export const splitList = (value: string): readonly string[] =>
  [...value.matchAll(/"((?:[^"]|"")*)"|([^,\s]+)/g)].map(
    ([, quoted, plain = '']) =>
      quoted?.replaceAll('""', '"') ?? plain.replace(/[A-Z]/g, (letter) => letter.toLowerCase()),
  )

function toSqlValue({ name, value }: Setting): string {
  if (!LISTS.includes(name.toLowerCase())) return literal(value)
  return splitList(value).map(literal).join(', ') || "''"
}

export const setSetting = (role: string, setting: Setting): string =>
  `${alterRole(role, setting)} SET ${nameOf(setting)} = ${toSqlValue(setting)};`

/** The statement that resets a database's setting. A search_path keeps the schemas that extensions have appended. */
function resetOnDatabase(setting: Setting): string {
  const path = toExtensionPath(setting)
  const action = path ? `SET ${nameOf(path)} = ${toSqlValue(path)}` : `RESET ${nameOf(setting)}`
  return `ALTER DATABASE ${identifier(setting.database ?? '')} ${action};`
}

export const settingSql: SettingSql = {
  set: setSetting,
  reset: resetSetting,
  resetOnDatabase,
  isSetByExtension,
  print: printSql,
}
