/** The server in postgresql.yaml. */
import { kubectl } from '../../support/node/cluster.ts'
import { start } from './steps.ts'

export const startPostgresql = (): Promise<void> =>
  start('postgresql.yaml', 'db', 'statefulset/shop-postgresql')

/** Returns what the statements print, or the error. */
export const psql = (uri: string, ...statements: readonly string[]): Promise<string> =>
  kubectl(
    `-n db exec shop-postgresql-0 -- psql ${uri} -qAt`,
    ...statements.flatMap((sql) => ['-c', sql]),
  ).then((text) => text.trim(), String)

export const asSuperuser = (database: string, ...statements: readonly string[]): Promise<string> =>
  psql(`postgresql://postgres@/${database}`, ...statements)

/** The lines of the server's log about these users' failed logins. */
export async function rejectedLogins(...usernames: readonly string[]): Promise<readonly string[]> {
  const lines = (await kubectl('-n db logs shop-postgresql-0')).split('\n')
  return lines.filter(
    (line) => line.includes('FATAL:') && usernames.some((name) => line.includes(`"${name}"`)),
  )
}
