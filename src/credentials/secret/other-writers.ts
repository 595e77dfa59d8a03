/** Detects tools that manage a Secret and could revert a new password or a revocation, from the traces in its metadata. */
import { type Remark, remark } from '../../core/finding.ts'
import { own } from '../../core/json.ts'
import { EXPIRES_LABEL } from '../../core/labels.ts'
import { cutBytes } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'
import {
  findKeyManagers,
  findManagers,
  findWriterByManager,
  findWriters,
  isPatchable,
  readLastApplied,
  setsKey,
  TERRAFORM,
} from '../../k8s/secret-writers.ts'
import { listOwners } from './ownership.ts'
import { HISTORY, ORIGIN } from './record.ts'

/**
 * Returns the field manager that has changed a key without writing the record. Undefined if there is none, or if the
 * API server does not report it.
 */
export function outsideWriter(secret: Secret, key: string): string | undefined {
  const record = own(secret.metadata.annotations, HISTORY) === undefined ? ORIGIN : HISTORY
  const recorders = [
    'mintonce',
    ...findManagers(secret, 'metadata', 'annotations', record).map(({ manager }) => manager),
  ]
  const writers = findManagers(secret, 'data', key).map(({ manager }) => manager)
  return writers.some((writer) => recorders.includes(writer)) ? undefined : writers[0]
}

/** Whether mintonce may have written the key last. False if another field manager owns it, as after a restore. */
export const mayBeOurWrite = (secret: Secret, key: string): boolean =>
  findManagers(secret, 'data', key).every(({ manager }) => manager === 'mintonce')

/** Reports which tools will erase or replace the value in `key`, and what to do about each. */
export function overwriteWarnings(secret: Secret, key: string): readonly Remark[] {
  return [manifestWarning, terraformWarning, controllerWarning].flatMap((check) => check(secret, key) ?? [])
}

function manifestWarning(secret: Secret, key: string): Remark | undefined {
  const applied = readLastApplied(secret)
  if (own(applied, 'data') === null)
    return remark(
      `the Secret's manifest has an empty "data:" line, so the next kubectl apply erases the key ${key}`,
      'remove that line',
    )
  const setter = findKeyManagers(secret, key).find(
    ({ operation, manager }) => operation === 'Apply' || findWriterByManager(manager)?.run,
  )
  if (!setter && !setsKey(applied, key)) return undefined
  const run = findWriterByManager(setter?.manager)?.run ?? 'kubectl apply'
  return remark(
    `the Secret's manifest sets the key ${key}, so the next ${run} undoes this`,
    'remove the key from the manifest (and the "data:" line, if nothing is left under it), apply it, and mint or revoke again',
  )
}

/**
 * Warns if Terraform manages the Secret. `kubernetes_secret_v1` removes what its configuration lacks. Resources that
 * use server-side apply do not.
 */
function terraformWarning(secret: Secret, key: string): Remark | undefined {
  const isManaged = findManagers(secret).some(
    ({ manager = '', operation }) => operation === 'Update' && TERRAFORM.fieldManager.test(manager),
  )
  return isManaged
    ? remark(
        `Terraform manages this Secret, and its next run undoes this unless ignore_changes lists the key ${key}, the annotations ${ORIGIN} and ${HISTORY}, and the label ${EXPIRES_LABEL}`,
      )
    : undefined
}

const USE_PLAIN_SECRET = 'declare the account in a plain Secret, whose manifest holds no password'

function controllerWarning(secret: Secret): Remark | undefined {
  const owner = listOwners(secret.metadata).find((each) => own(each, 'controller') === true)
  if (owner && !(owner.kind === 'SealedSecret' && isPatchable(secret)))
    return remark(
      `${cutBytes(`${owner.kind} ${JSON.stringify(owner.name)}`, 320)} owns this Secret, and its controller may undo this at its next run`,
      USE_PLAIN_SECRET,
    )
  const tool = findWriters(secret).find(({ copiesData }) => copiesData)
  return (
    tool &&
    remark(
      `${tool.name} writes this Secret, and may undo this at its next sync unless it only merges other keys`,
      USE_PLAIN_SECRET,
    )
  )
}
