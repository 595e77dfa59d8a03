/** A phase of the planner: it stops before any mint if the helper must not write the Secret, or cannot. */
import type { V1Secret } from '@kubernetes/client-node'
import { type Login, secretName } from '../login.ts'
import { LOGIN_LABEL, readDelivery } from '../secret/secret.ts'
import { type LoginStep, rest, type Seen } from './step.ts'

const RENAME = 'choose another spec.secret.name'
const DELETE = 'delete it, and a new password is delivered'

export function refuseUnusableSecret({ login, secret }: Seen): LoginStep | undefined {
  if (!secret) return undefined
  const problem = findOtherOwner(login, secret) ?? findWriteProblem(login, secret)
  if (!problem) return undefined
  const name = secretName(login)
  return rest('SecretUnusable', `Secret ${name} ${problem}`, { waitingFor: `secret/${name}` })
}

function findOtherOwner(login: Login, secret: V1Secret): string | undefined {
  const controller = secret.metadata?.ownerReferences?.find((owner) => owner.controller)
  const hasDelivery = readDelivery(secret) !== undefined
  if (controller && !hasDelivery) return `belongs to ${controller.kind} ${controller.name}: ${RENAME}`

  const { namespace, name } = login.metadata
  const owner = secret.metadata?.labels?.[LOGIN_LABEL]
  if (owner === name) return undefined
  const whose = owner ? `belongs to the Login ${owner}` : 'exists, and does not belong to this Login'
  const handOver = `kubectl -n ${namespace} label --overwrite secret ${secretName(login)} ${LOGIN_LABEL}=${name}`
  return `${whose}: ${RENAME}. Or, if only the application uses it, hand it over: ${handOver}`
}

function findWriteProblem(login: Login, secret: V1Secret): string | undefined {
  if (secret.metadata?.deletionTimestamp) return 'is being deleted: remove its finalizers'
  if (secret.immutable) return `is immutable: ${DELETE}`
  const wantedType = login.spec.secret?.type ?? secret.type
  if (secret.type !== wantedType) return `has the type ${secret.type}, and a type cannot change: ${DELETE}`
  return undefined
}
