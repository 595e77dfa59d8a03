/** Connects to a server of any kind for the duration of a task. */
import { type OpenTunnel, type Target, withConnection } from './connect.ts'
import { openMysql } from './mysql/server.ts'
import { openPostgresql } from './postgresql/server.ts'
import type { WithServer } from './services.ts'

export const serversThrough =
  (openTunnel: OpenTunnel): WithServer =>
  (target: Target, work) =>
    withConnection(target, openTunnel, async (connected) => {
      const open = connected.endpoint.engine === 'postgresql' ? openPostgresql : openMysql
      return work(await open(connected, target.databases))
    })
