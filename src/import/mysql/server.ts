/** MySQL and MariaDB behind the interface that `import`, `verify` and `finish` use. It never logs in as an application. */
import { matchesServerVerifier } from '../../formats/server-verifier.ts'
import { openClient, type Query } from '../../operator/servers/mysql/client.ts'
import { accountOf } from '../../operator/servers/mysql/names.ts'
import type { ConnectedServer } from '../connect.ts'
import type { ImportServer } from '../server.ts'
import { decideForMysql } from './decide.ts'
import { inspectMysql } from './inspect.ts'

const VERIFIERS = `
  SELECT User AS name, IF(plugin = 'caching_sha2_password', CONCAT('0x', HEX(authentication_string)), authentication_string) AS verifier
  FROM mysql.user`

export async function openMysql(
  connected: ConnectedServer,
  databases: readonly string[],
): Promise<ImportServer> {
  async function asAdmin<T>(work: (query: Query) => Promise<T>): Promise<T> {
    const { query, close } = await openClient(connected.endpoint, connected.host)
    return work(query).finally(close)
  }
  const found = await inspectMysql(connected, databases)
  const verifiers = await asAdmin((query) => query<{ name: string; verifier: string }>(VERIFIERS))
  return {
    endpoint: connected.endpoint,
    found,
    async checkPassword(credentials) {
      const own = verifiers.filter(({ name }) => name === credentials.username)
      const verdicts = await Promise.all(
        own.map(({ verifier }) => matchesServerVerifier(String(verifier), credentials)),
      )
      return verdicts.includes(true) || (verdicts.includes(undefined) ? undefined : false)
    },
    plan: async (request) => decideForMysql(found, request),
    compare: async () => ({ differences: [], skipped: ['The privileges were not compared.'] }),
    readSessions: async () => (await inspectMysql(connected, databases)).sessions,
    canLogIn: async (username) =>
      (await inspectMysql(connected, databases)).users.some(({ name }) => name === username),
    lock: (username) =>
      asAdmin(async (query) => {
        for (const { Host } of found.accounts.filter(({ User }) => User === username))
          await query(`ALTER USER ${accountOf(username, Host)} ACCOUNT LOCK`)
      }),
  }
}
