/** Warns about an unfinished admin password rotation, and about problems that would make a scheduled rotation fail. */

import { ROTATION_STARTED_AT } from '../../controllers/databases/admin-secret/rotation.ts'
import {
  type Finding,
  finding,
  type Maybe,
  prefix,
  type Remark,
  remark,
  withReason,
} from '../../src/core/finding.ts'
import { at, textAt } from '../../src/core/json.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'
import { FEW, type Input } from './input.ts'

export function warnOfAdminRotation(set: AccountSetManifest, input: Input): readonly Maybe<Finding>[] {
  const problem = findProblem(set, input)
  const ofCronJobs = input.adminRotations(set.name, set.namespace, FEW).map(({ cronJob, hasFailed }) => {
    if (problem)
      return withReason(
        'AdminRotationBlocked',
        prefix(`CronJob ${quote(cronJob)} cannot rotate its admin password, because`, problem),
      )
    return (
      hasFailed &&
      finding(
        'AdminRotationFailed',
        `the last run of CronJob ${quote(cronJob)} did not rotate its admin password`,
        'read the log of that Job (see "Troubleshooting" in docs/databases/admin-user.md)',
      )
    )
  })
  return [warnOfUnfinishedRotation(set, input), ...ofCronJobs]
}

function warnOfUnfinishedRotation(
  { name, namespace, spec }: AccountSetManifest,
  input: Input,
): Maybe<Finding> {
  const [secret] = input.secrets(spec.server.adminSecret, namespace, 1)
  const startedAt = textAt(secret?.object, 'metadata', 'annotations', ROTATION_STARTED_AT)
  return (
    startedAt &&
    finding(
      'AdminRotationUnfinished',
      `the rotation of its admin password that started at ${startedAt} has not finished`,
      `run mintonce rotate-admin ${name} -n ${namespace ?? 'NAMESPACE'}`,
    )
  )
}

/** Explains why `rotate-admin` cannot rotate the admin password. */
function findProblem(set: AccountSetManifest, input: Input): Maybe<Remark> {
  const { adminAuth, adminSecret } = set.spec.server
  if (adminAuth === 'token') return remark('adminAuth is token', 'remove the CronJob')

  const secret = `Secret ${quote(adminSecret)}`
  const remedy = 'use a Secret that nothing else writes (see "Prerequisites" in docs/databases/admin-user.md)'
  const [login] = input.loginsBySecret(adminSecret, set.namespace, 1)
  if (login) return remark(`Login ${quote(login.name)} writes ${secret}`, remedy)
  const [writer] = input.writers(adminSecret, set.namespace, 1)
  if (writer) return remark(`${writer.kind} ${quote(writer.name)} writes ${secret}`, remedy)

  return (
    findKeySetByManifest(set, input) &&
    remark(`the manifest of ${secret} would restore the old password`, remedy)
  )
}

/** The key of the admin password, if a manifest of the admin Secret sets it. */
export function findKeySetByManifest({ namespace, spec }: AccountSetManifest, input: Input): string | false {
  const { adminSecret, adminSecretKeys } = spec.server
  const key = adminSecretKeys.password || 'password'
  const setsPassword = input
    .secrets(adminSecret, namespace, FEW)
    // A Secret with a UID was read from a cluster.
    .filter(({ object }) => !at(object, 'metadata', 'uid'))
    .some(({ object }) => (at(object, 'data', key) ?? at(object, 'stringData', key)) !== undefined)
  return setsPassword && key
}
