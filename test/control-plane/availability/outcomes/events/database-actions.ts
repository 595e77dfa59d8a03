/** What a DBA does to the database, and what happens between it and the operator. */

import { runDoctor } from '../checker/verdict.ts'
import { createSecret } from '../shape.ts'
import type { Action, Stage } from './event.ts'
import { pause } from './password-actions.ts'

const activeUser = ({ application }: Stage): string => new URL(application.readUri()).username

/** The application starts to use a table that a DBA has granted only to the user in its error message. */
export const grantTableToActiveUser: Action = async (stage) => {
  const { id, server, shape, kubelet } = stage.application
  const isPostgresql = shape.engine === 'postgresql'
  // On MariaDB, the access level covers every table of the application's own database.
  const table = isPostgresql ? 'invoices' : `${id}billing.invoices`
  const grantTo = (user: string) => `GRANT SELECT ON ${table} TO ${isPostgresql ? `"${user}"` : `'${user}'`}`
  const database = isPostgresql ? [] : [`CREATE DATABASE ${id}billing`]
  await server.runIn(id, ...database, `CREATE TABLE ${table} (total int)`, grantTo(activeUser(stage)))
  // The sessions act as the owner role, which hides the privileges of the user itself.
  kubelet.node.query = `${isPostgresql ? 'SET ROLE NONE; ' : ''}SELECT * FROM ${table}`
  stage.onFix(() => server.runIn(id, grantTo(`${id}-web-a`), grantTo(`${id}-web-b`)))
}

export const admitOnlyActiveUser: Action = async (stage) => {
  const { id, server } = stage.application
  stage.onFix(await server.admitOnly(id, [activeUser(stage), 'mintonce', 'least_privilege']))
}

/** If both the Login and `doctor` warn, that counts as the report of the outage that the next rotation causes. */
export const awaitUnequalUsersWarning: Action = async (stage) => {
  const { application, checker } = stage
  if (!(await checker.waitFor(() => application.findCondition('Rotatable')?.reason === 'UnequalUsers')))
    return
  const findings = await runDoctor(stage)
  if (findings.some(({ problem }) => problem.includes('UnequalUsers'))) checker.acceptUnequalUsers()
}

/** The server keeps its certificate from the old CA. */
export const replaceCa: Action = async (stage) => {
  const { id, apply, cluster, server } = stage.application
  const setCa = (ca: string | undefined) => apply(createSecret(id, 'ca', { 'ca.crt': ca }))
  await setCa(cluster.plane.ca)
  stage.onFix(() => setCa(server.endpoint.tls.ca))
  // The operator rereads the CA every 30 seconds.
  await pause(44)(stage)
}

export const cutOffOperator: Action = ({ application, onFix }) => {
  application.cutOffOperator(true)
  onFix(() => application.cutOffOperator(false))
}
