/** What a DBA does to the database, and what happens between it and the operator. */

import { runDoctor } from '../checker/verdict.ts'
import { createSecret } from '../shape.ts'
import type { Action, Stage } from './event.ts'
import { pause } from './password-actions.ts'

const activeUser = ({ application }: Stage): string => new URL(application.readUri()).username

/** A read-only application starts to write to a table, and a DBA grants that to the user in its error message. */
export const grantTableToActiveUser: Action = async (stage) => {
  const { id, server, shape, kubelet } = stage.application
  const quote = shape.engine === 'postgresql' ? '"' : "'"
  const grantTo = (user: string) => `GRANT UPDATE ON orders TO ${quote}${user}${quote}`
  await server.runIn(id, grantTo(activeUser(stage)))
  kubelet.node.query = 'UPDATE orders SET total = 0'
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
  if (findings.some(({ problem }) => problem?.includes('are unequal'))) checker.acceptUnequalUsers()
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

const SLOW_COMMIT_MS = 2000

/** Each commit on the server takes two seconds during these actions. That affects every scenario on the server. */
export const withSlowCommits =
  (...actions: readonly Action[]): Action =>
  async (stage) => {
    const { disk } = stage.application.server
    await disk.setDelay(SLOW_COMMIT_MS)
    try {
      for (const action of actions) await action(stage)
    } finally {
      await disk.setDelay(0)
    }
  }
