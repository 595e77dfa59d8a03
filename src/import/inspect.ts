/** Looks at a server of any kind. */
import type { Endpoint } from '../operator/database.ts'
import { type OpenTunnel, type Target, withServer } from './connect.ts'
import type { Findings } from './findings.ts'
import { decideForMysql } from './mysql/decide.ts'
import { lookAtMysql } from './mysql/inspect.ts'
import type { Plan, Request } from './plan.ts'
import { decideForPostgresql } from './postgresql/decide.ts'
import { lookAtPostgresql } from './postgresql/inspect.ts'

export interface Look {
  /** Has the password that the server has accepted. */
  readonly endpoint: Endpoint
  readonly found: Findings
  /** Also uses what only this kind of server has shown. */
  readonly decide: (request: Request) => Plan
}

export const lookAtServer = (target: Target, openTunnel: OpenTunnel): Promise<Look> =>
  withServer<Look>(target, openTunnel, async (reached) => {
    const { endpoint } = reached
    if (endpoint.engine === 'postgresql') {
      const found = await lookAtPostgresql(reached, target.databases)
      return { endpoint, found, decide: (request) => decideForPostgresql(found, request) }
    }
    const found = await lookAtMysql(reached, target.databases)
    return { endpoint, found, decide: (request) => decideForMysql(found, request) }
  })
