/** The SQL for a role's settings. */
import type { Setting } from '../connection.ts'
import { identifier } from './client.ts'

const alterRole = (role: string, { database }: Setting): string =>
  `ALTER ROLE ${identifier(role)}${database === undefined ? '' : ` IN DATABASE ${identifier(database)}`}`

const nameOf = ({ name }: Setting): string => name.split('.').map(identifier).join('.')

export const resetSetting = (role: string, setting: Setting): string =>
  `${alterRole(role, setting)} RESET ${nameOf(setting)};`
