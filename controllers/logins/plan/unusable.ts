/** Stops the Login if the controller cannot or must not write the Secret. */
import { decodeData } from '../../../src/core/text.ts'
import { type Login, secretName, secretOf } from '../../../src/k8s/crds/login.ts'
import type { OwnerReference, Secret } from '../../../src/k8s/objects.ts'
import { listedAccounts } from '../accounts.ts'
import { appliesAdminPassword, unlabelCommand } from '../admin-secret.ts'
import { findKeysWith } from '../obstacles/setup.ts'
import { LOGIN_LABEL, readDelivery } from '../secret/secret.ts'
import { type LoginStep, type ObservedState, stopWith } from './step.ts'

const RENAME = 'choose another spec.secret.name'
const DELETE = 'delete it, and a new password is delivered'
const DOWNTIME = 'With one account, new connections then fail until the pods are replaced'

export function rejectUnusableSecret({ login, secret }: ObservedState): LoginStep | undefined {
  if (!secret) return undefined
  const problem = findOtherOwner(login, secret) ?? findWriteProblem(login, secret)
  return problem ? reject(login, problem) : undefined
}

/**
 * Keeps a delivery from overwriting an admin password that the Login did not deliver. The exception is the account of the
 * admin user itself, if its engine is known to apply the new password.
 */
export function rejectAdminSecret({
  login,
  secret,
  accounts,
  adminUses = [],
}: ObservedState): LoginStep | undefined {
  const listed = listedAccounts(login, accounts)
  const read = (key: string) => decodeData(secret?.data?.[key])
  const overwritten = [...findKeysWith('password', { spec: login.spec, accounts: listed })].filter(read)
  const isApplied = appliesAdminPassword(
    listed,
    secretOf(login),
    adminUses.map(({ accountSet }) => accountSet),
  )

  for (const { accountSet, usernameKey = 'username', passwordKey } of adminUses) {
    const keys = overwritten.filter((key) => passwordKey === undefined || key === passwordKey)
    const isAdminsAccount = listed.some(({ username }) => username === read(usernameKey))
    if (keys.length === 0 || (isApplied && isAdminsAccount)) continue
    const unlabel = unlabelCommand(login.metadata.namespace, secretName(login))
    return reject(
      login,
      `is the admin Secret of AccountSet ${accountSet}, and may have the only copy of its password: ${RENAME}, and run "${unlabel}". Only if the server applies each password that this Login delivers, remove these keys from the Secret instead: ${keys.join(', ')}`,
    )
  }
  return undefined
}

function reject(login: Login, problem: string): LoginStep {
  const name = secretName(login)
  return stopWith('SecretUnusable', `Secret ${name} ${problem}`, { waitingFor: `secret/${name}` })
}

/**
 * Explains why the Secret is not this Login's. It must have the Login's label. If another object is its controller, it
 * must also have a delivery record, which shows that the Login has written it before.
 */
function findOtherOwner(login: Login, secret: Secret): string | undefined {
  const owners = secret.metadata.ownerReferences ?? []
  const controller = owners.find((owner) => owner.controller)
  const hasDelivery = readDelivery(secret) !== undefined
  if (controller && !hasDelivery) return belongsTo(controller)

  const { namespace, name } = login.metadata
  const labelled = secret.metadata.labels?.[LOGIN_LABEL]
  if (labelled === name) return undefined
  // An owner may write the Secret without being its controller. Strimzi does, and would remove the label again.
  const owner = controller ?? owners[0]
  if (owner) return belongsTo(owner)

  const ownership = labelled
    ? `belongs to the Login ${labelled}`
    : 'exists, and does not belong to this Login'
  const handOver = `kubectl -n ${namespace} label --overwrite secret ${secretName(login)} ${LOGIN_LABEL}=${name}`
  return `${ownership}: ${RENAME}. Or, if only the application uses it, hand it over: ${handOver}`
}

const belongsTo = ({ kind, name }: OwnerReference): string => `belongs to ${kind} ${name}: ${RENAME}`

function findWriteProblem(login: Login, secret: Secret): string | undefined {
  if (secret.metadata.deletionTimestamp) return 'is being deleted: remove its finalizers'
  const remedy = login.spec.credentials.names.length > 1 ? DELETE : `${DELETE}. ${DOWNTIME}`
  if (secret.immutable) return `is immutable: ${remedy}`
  const wantedType = login.spec.secret?.type ?? secret.type
  if (secret.type !== wantedType) return `has the type ${secret.type}, and a type cannot change: ${remedy}`
  return undefined
}
