/** Runs the obstacle checks on a Login in the cluster, and derives its `Rotatable` condition from the results. */

import { toSentence } from '../../../src/core/finding.ts'
import { accountNames, findCondition, fullName, secretName } from '../../../src/k8s/crds/login.ts'
import type { Consumer } from '../consumers/consumers.ts'
import type { ObservedState } from '../plan/step.ts'
import { isScheduled } from '../schedule.ts'
import { type Delivery, findStaleKeys, isUnfinished } from '../secret/secret.ts'
import type { UntimedCondition } from '../status.ts'
import { examineLastRotation } from './last-rotation.ts'
import { type Obstacle, OPERATOR_REASONS } from './obstacle.ts'
import { findObstacles } from './obstacles.ts'
import { findLostAccess, withOperatorReports } from './operator-reports.ts'

/**
 * Runs the checks on the observed Login. For an account that is missing or does not consent, its name stands in for the
 * username.
 */
export function findLoginObstacles(
  observed: ObservedState,
  consumers: readonly Consumer[],
): readonly Obstacle[] {
  const { login, secret, accounts } = observed
  return findObstacles({
    namespace: login.metadata.namespace,
    secretName: secretName(login),
    spec: login.spec,
    accounts: accountNames(login).map((name) => {
      const account = accounts.get(fullName(name))
      return account?.consents ? account : { username: name.name }
    }),
    consumers,
    staleKeys: findStaleKeys(secret),
    secretMetadata: secret?.metadata,
    lastRotation: examineLastRotation(observed, consumers),
  })
}

/** Adds the way to override a blocking obstacle to its remedy. */
export const asBlock = (obstacle: Obstacle): Obstacle => ({
  ...obstacle,
  remedy: `${obstacle.remedy}. To rotate anyway, ${obstacle.allowsRequest ? 'run "mintonce rotate" or ' : ''}set spec.rotation.skipChecks: true`,
})

export const describeBlock = (obstacle: Obstacle): string => toSentence(asBlock(obstacle))

/** The warnings that `Rotatable` shows first. While it shows one of these, any other warning may be hidden behind it. */
const PRIORITY_WARNINGS: readonly Obstacle['reason'][] = [...OPERATOR_REASONS, 'MirroredSecret']

/**
 * Returns the `Rotatable` condition: False if an obstacle blocks, Unknown if there are only warnings, and otherwise True.
 * During a rotation, an obstacle that only warned before stays Unknown. Undefined if `spec.rotation.skipChecks` is set.
 */
export function judgeNextRotation(
  observed: ObservedState,
  last: Delivery,
  consumers: readonly Consumer[],
): UntimedCondition | undefined {
  if (observed.login.spec.rotation?.skipChecks) return undefined
  const type = 'Rotatable'
  const found = findLoginObstacles(observed, consumers)
  // Without a schedule, an obstacle that allows a request has nothing to block.
  const obstacles = isScheduled(observed.login)
    ? [...found, ...findLostAccess(observed)]
    : found.map((each) => (each.allowsRequest ? { ...each, blocks: false } : each))
  const [worst, ...others] = withOperatorReports(observed, obstacles)
  if (!worst)
    return {
      type,
      status: 'True',
      reason: 'NoObstacle',
      message: 'the Login controller found nothing that would block a rotation',
    }
  const message = toSentence(worst)
  // Append nothing to a message that ends with SQL (a semicolon), so that the statement stays easy to copy.
  const separator = message.endsWith('.') ? ' ' : '. '
  const more =
    others.length > 0 && !message.endsWith(';')
      ? `${separator}"mintonce doctor" lists ${others.length} more`
      : ''
  const { reason, blocks } = worst
  // During a rotation `LastRotation` is missing, so an obstacle that it had reduced to a warning would block again.
  const earlier = findCondition(observed.login, type)
  const wasWarning =
    earlier?.status === 'Unknown' && [reason, ...PRIORITY_WARNINGS].some((each) => each === earlier.reason)
  const staysWarning = isUnfinished(last) && wasWarning
  return blocks && !staysWarning
    ? { type, status: 'False', reason, message: `${describeBlock(worst)}${more}` }
    : { type, status: 'Unknown', reason, message: `${message}${more}` }
}
