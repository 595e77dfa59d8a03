/** MySQL and MariaDB block an address only if they resolve names, and never 127.0.0.1. This needs a server of its own. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import {
  type Installation,
  installMysql,
  mariadbInstallation,
  prepare,
  serve,
} from '../../support/databases/mysql.ts'
import { createCa, type DatabaseServer, HOST } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { inPlaceAsCurrentUser, type Place } from '../../support/processes/place.ts'
import { startProxy } from '../account-sets/proxy.ts'
import type { Application } from './application.ts'
import type { Remedy } from './remedy.ts'

const OPERATOR_ADDRESS = '127.0.0.2'
const MAX_CONNECT_ERRORS = 2

/** Returns a script that runs the program with name resolution. Its own /etc/hosts keeps it from asking a name server. */
async function withNameResolution({ folder }: Place, program: string): Promise<string> {
  const [hosts, script] = [join(folder, 'hosts'), join(folder, 'resolve-names')]
  await writeFile(hosts, `${HOST} localhost\n${OPERATOR_ADDRESS} operator\n`)
  const lines = [
    '#!/bin/sh',
    // In MySQL, a later flag cannot undo this one.
    'for flag; do shift; [ "$flag" = --skip-name-resolve ] || set -- "$@" "$flag"; done',
    `exec unshare --mount sh -c 'mount --bind ${hosts} /etc/hosts && exec "$0" "$@"' ${program} "$@"`,
  ]
  await writeFile(script, lines.join('\n'), { mode: 0o755 })
  return script
}

async function installationOf(engine: Installation['engine']): Promise<Installation> {
  const asCurrentUser = `--user=${userInfo().username}`
  const mariadb = await mariadbInstallation({ flags: [asCurrentUser] })
  if (engine === 'mariadb') return mariadb
  const program = join(await installMysql('8.4.2'), 'mysqld')
  return {
    ...mariadb,
    engine,
    program,
    configure: async () => ['--no-defaults', asCurrentUser, '--loose-mysqlx=OFF'],
    initialize: (place, flags) => place.run(program, [...flags, '--initialize-insecure']),
    prepare: async ({ asAdmin }, password) =>
      void (await asAdmin(codeOf('#login-mysql').replace('CHANGE-ME', password))),
  }
}

export const startWithHostCache = (engine: Installation['engine']): Promise<DatabaseServer> =>
  inPlaceAsCurrentUser(engine, async (place) => {
    const usual = await installationOf(engine)
    const installation = { ...usual, program: await withNameResolution(place, usual.program) }
    const authority = await createCa(place)
    const flags = [`--max-connect-errors=${MAX_CONNECT_ERRORS}`]
    return prepare(installation, place, authority, await serve(installation, place, authority, flags))
  })

/** Connects and leaves without logging in, as a TCP probe does. */
async function probe(port: number): Promise<void> {
  const socket = connect({ host: HOST, port, localAddress: OPERATOR_ADDRESS })
  await once(socket, 'data')
  await once(socket.end().resume(), 'close')
}

async function blockOperator({ kit, editServer }: Application): Promise<void> {
  const { port } = kit.server().endpoint
  const proxy = await startProxy(port, OPERATOR_ADDRESS)
  await editServer({ port: proxy.port })
  for (let errors = 0; errors <= MAX_CONNECT_ERRORS; errors++) await probe(port)
}

export const HOST_CACHE_REMEDIES = (['mysql', 'mariadb'] as const).map((only, script) => ({
  title: "the server has blocked the operator's address",
  printedBy: 'mysql/errors.ts CAUSES' as const,
  says: 'has blocked the operator',
  only,
  script,
  cause: blockOperator,
})) satisfies readonly Remedy[]
