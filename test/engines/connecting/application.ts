/** An application that follows the page: its Login, the Secret that the controller renders for it, and its container. */
import { mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { parse } from 'yaml'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { render } from '../../../controllers/logins/secret/secret.ts'
import type { ClientTls } from '../../../src/core/client-tls.ts'
import type { Login } from '../../support/databases/server.ts'
import { decode } from '../../support/kube.ts'
import { type BlockId, codeOf } from '../../support/pages/code.ts'
import {
  copyFrom,
  keysOf,
  type Language,
  type Mode,
  type Recipe,
} from '../../support/pages/connection-recipes.ts'
import { succeed } from '../../support/processes/command.ts'
import { installJava } from '../../support/tools/java.ts'
import type { Request } from './runtimes.ts'

/**
 * Names for loopback. For `localhost`, the MySQL clients of Python, Ruby and PHP would use a Unix socket. They get a
 * spelling of 127.0.0.1 that the C library resolves, and that they compare with the certificate like any hostname.
 */
export const HOSTNAMES = ['localhost', '0x7f000001'] as const
const hostnameFor = (language: Language) => HOSTNAMES[['python', 'ruby', 'php'].includes(language) ? 1 : 0]

const pod = parse(codeOf('#connecting-pod'))
const [{ mountPath }] = pod.containers[0].volumeMounts
const [caItem] = pod.volumes[0].secret.items

/** The server describes the session that asks, as `USER encrypted` or `USER plaintext`. */
const mysqlSession = (schema: string) =>
  `SELECT CONCAT(SUBSTRING_INDEX(USER(), '@127.', 1), IF(VARIABLE_VALUE = '', ' plaintext', ' encrypted')) AS answer
    FROM ${schema}.session_status WHERE VARIABLE_NAME = 'Ssl_cipher'`
const SESSION = {
  postgresql: `SELECT session_user || CASE WHEN ssl THEN ' encrypted' ELSE ' plaintext' END AS answer
    FROM pg_stat_ssl WHERE pid = pg_backend_pid()`,
  mysql: mysqlSession('performance_schema'),
  mariadb: mysqlSession('information_schema'),
}

/** The keys of the Secret that the page's Login gets with this `spec.secret.data`. */
export function renderSecret(
  { engine, host, port, database }: Endpoint,
  credentials: Login,
  data: Readonly<Record<string, string>>,
  tls?: ClientTls,
  relocate = (text: string) => text,
): Record<string, string> {
  const login = parse(codeOf('#connecting-login'))
  const caFile = tls?.ca ? login.spec.secret.caFile : undefined
  login.spec.secret = JSON.parse(relocate(JSON.stringify({ caFile, data })))
  expect(findRejections('Login', login)).toEqual([])
  const secret = render(login, undefined, credentials, {
    ...{ namespace: 'db', name: 'orders.web-a', id: '1', revision: 1, at: '', request: '' },
    ...{ isRolling: false, retiring: [], address: `${engine}://${host}:${port}/${database}`, tls },
  })
  return Object.fromEntries(Object.entries(secret.data ?? {}).map(([key, value]) => [key, decode(value)]))
}

/** Prepares a container in a new folder below `scratch`, and returns the request that makes it connect. */
export async function deploy(
  recipe: Recipe,
  mode: Mode,
  endpoint: Endpoint,
  credentials: Login,
  scratch: string,
): Promise<Request> {
  const { library, language, code, setup } = recipe
  const folder = await mkdtemp(join(scratch, 'container-'))
  const relocate = (text: string) =>
    text.replace(new RegExp(`(?:${mountPath}|/tmp)/`, 'g'), () => `${folder}/`)
  const copy = (id: BlockId) => relocate(copyFrom(id, library, mode))

  const { data, variables } = keysOf(recipe, mode)
  const tls: ClientTls = mode === 'verify-full' ? { mode, ca: endpoint.tls.ca ?? '' } : { mode }
  const secret = renderSecret({ ...endpoint, host: hostnameFor(language) }, credentials, data, tls, relocate)
  if (tls.ca) await writeFile(join(folder, caItem.path), secret[caItem.key] ?? '')
  if (tls.ca && setup) {
    const env = { PATH: `${await installJava()}/bin:${process.env.PATH}` }
    await succeed('sh', ['-ec', copy(setup)], { env })
  }
  return {
    library,
    dialect: endpoint.engine === 'postgresql' ? 'postgresql' : 'mysql',
    code: code.map(copy).join('\n'),
    env: Object.fromEntries(Object.entries(variables).map(([name, key]) => [name, secret[key] ?? ''])),
    sql: SESSION[endpoint.engine],
  }
}
