/** Logins to the tenant's applications. Each returns what a query prints, or the error. */
import { inToolbox, kubectl, TENANT } from '../support/node/cluster.ts'

const trimmed = (printed: string) => printed.trim()

/** The query prints 1. */
export function clickhouse(release: string, user: string, password: string): Promise<string> {
  const url = `http://${release}.${TENANT}.svc:8123/?query=SELECT+1`
  const headers = { 'X-ClickHouse-User': user, 'X-ClickHouse-Key': password }
  const script = `console.log(await (await fetch('${url}', ${JSON.stringify({ headers })})).text())`
  return inToolbox('node', 'node', '--input-type=module', '--eval', script).then(trimmed, String)
}

/** The query prints `USER@HOST`. */
export const mariadb = (release: string, user: string, password: string): Promise<string> =>
  kubectl(
    `-n ${TENANT} exec ${release}-0 -- env MYSQL_PWD=${password} mariadb -h ${release} -u ${user} -Ne`,
    'select current_user()',
  ).then(trimmed, String)
