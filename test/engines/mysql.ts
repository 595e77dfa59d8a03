import { userInfo } from 'node:os'
import { join } from 'node:path'
import { installMysql } from '../support/databases/mysql.ts'
import { succeed } from '../support/processes/command.ts'
import { inPlaceAsCurrentUser } from '../support/processes/place.ts'
import { freePorts } from '../support/processes/ports.ts'
import type { Engine } from './engine.ts'
import { createLogin, literal, serverFlags } from './mariadb.ts'

/** MySQL. Its root user connects through the socket only; every other user connects over TCP. */
export async function startMysql(): Promise<Engine> {
  const bin = await installMysql()
  const [mysql, mysqld] = [join(bin, 'mysql'), join(bin, 'mysqld')]
  const [port = 0] = await freePorts(1)
  return inPlaceAsCurrentUser('mysql', async (place) => {
    const socket = join(place.folder, 'socket')
    const asAdmin = async (sql: string) => {
      const args = ['--no-defaults', `--socket=${socket}`, '--user=root', '--batch', '--skip-column-names']
      return (await succeed(mysql, args, { stdin: sql })).trim()
    }
    // mysqld runs as root only if `--user` says so.
    const flags = [...serverFlags(join(place.folder, 'data'), socket, port), `--user=${userInfo().username}`]
    await place.run(mysqld, [...flags, '--initialize-insecure'])
    await place.serve(mysqld, [...flags, '--mysqlx=OFF'], { answers: () => asAdmin('SELECT 1') })

    return {
      name: 'MySQL',
      port,
      version: await asAdmin('SELECT VERSION()'),
      async apply(username, stored) {
        const user = `${literal(username)}@'%' IDENTIFIED WITH caching_sha2_password AS ${stored}`
        await asAdmin(`CREATE USER IF NOT EXISTS ${user};\nALTER USER ${user};`)
      },
      // The first login after a change sends the password itself, so it must be encrypted.
      login: createLogin(mysql, port, '--ssl-mode=REQUIRED'),
      stop: place.close,
    }
  })
}
