/** Inspects a server of any kind. */
import type { Endpoint } from '../operator/database.ts'
import { type OpenTunnel, type Target, withServer } from './connect.ts'
import type { Findings } from './findings.ts'
import { decideForMysql } from './mysql/decide.ts'
import { inspectMysql } from './mysql/inspect.ts'
import type { Plan, Request } from './plan.ts'
import { decideForPostgresql } from './postgresql/decide.ts'
import { inspectPostgresql } from './postgresql/inspect.ts'

export interface Inspection {
  /** Has the password that the server has accepted. */
  readonly endpoint: Endpoint
  readonly found: Findings
  /** Also uses what only this kind of server has shown. */
  readonly decide: (request: Request) => Plan
}

export const inspectServer = (target: Target, openTunnel: OpenTunnel): Promise<Inspection> =>
  withServer<Inspection>(target, openTunnel, async (connected) => {
    const { endpoint } = connected
    if (endpoint.engine === 'postgresql') {
      const found = await inspectPostgresql(connected, target.databases)
      return { endpoint, found, decide: (request) => decideForPostgresql(found, request) }
    }
    const found = await inspectMysql(connected, target.databases)
    return { endpoint, found, decide: (request) => decideForMysql(found, request) }
  })
