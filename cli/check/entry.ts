/** Reads one object, once, and keeps what the checks need. Nothing here looks at another object. */

import { findOwner } from '../../controllers/k8s/pod-owners.ts'
import { type Consumer, toConsumers } from '../../controllers/logins/consumers/consumers.ts'
import { type Json, textAt } from '../../src/core/json.ts'
import { credentialNamedBy } from '../../src/credentials/naming.ts'
import type { EngineOperator, Reference } from '../../src/engines/engine.ts'
import { workloads } from '../../src/engines/workloads.ts'
import { type AccountSetManifest, isAccountSet, readAccountSet } from './account-set-manifest.ts'
import { type AdminRotation, readAdminRotation } from './admin-rotation-job.ts'
import { type ContainerInputs, readContainerInputs } from './container-inputs.ts'
import { type DeploymentOrder, readDeploymentOrder } from './deployment-order.ts'
import { asFinished } from './draft/draft.ts'
import { findOperator, groupOf, isKnown } from './kinds.ts'
import { isLogin, type LoginManifest, readLogin } from './login-manifest.ts'
import { readNamespace } from './namespaces.ts'
import { findAlteredRoles } from './role-statements.ts'
import { listTlsSources, readTlsInputs, type TlsInputs } from './tls-inputs.ts'

export interface Entry {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly namespace: string | undefined
  /**
   * The object itself. Of a workload, only the type and the names are kept: there are many, and each can have a
   * megabyte.
   */
  readonly object: Json
  readonly operator: EngineOperator | undefined
  /** It has a pod's spec. */
  readonly isWorkload: boolean
  readonly references: readonly Located[]
  /** For a workload: how it reads each Secret, by the Secret's name. */
  readonly consumers: ReadonlyMap<string, Consumer>
  readonly containerInputs: ContainerInputs | undefined
  /** The possible sources of TLS settings, with one entry for each container of a workload. */
  readonly tlsInputs: readonly TlsInputs[]
  readonly login: LoginManifest | undefined
  readonly accountSet: AccountSetManifest | undefined
  /** The rotation that it runs, if it is a CronJob for `mintonce rotate-admin`. */
  readonly adminRotation: AdminRotation | undefined
  /** For an unknown kind: the account Secrets whose names occur in it. */
  readonly mentions: ReadonlySet<string>
  /** The PostgreSQL roles for which it has the statement ALTER ROLE … SET role. */
  readonly alteredRoles: ReadonlySet<string>
  readonly order: DeploymentOrder
}

/** A reference, and the object that has it. Its namespace is the Secret's. */
export interface Located extends Reference {
  /** The field and its object for messages, as "<field> of <object>". */
  readonly where: string
  readonly operator: EngineOperator
  readonly entry: Entry
}

export function toEntry(object: Json, draft = asFinished(object)): Entry {
  const apiVersion = textAt(object, 'apiVersion') ?? ''
  const kind = textAt(object, 'kind') ?? ''
  const name = textAt(object, 'metadata', 'name') ?? ''
  const namespace = readNamespace(object)
  const operator = findOperator(object)
  const isWorkload = operator === workloads && !(kind === 'Service' && groupOf(object) === '')
  const texts = findTexts(object)
  const references: Located[] = []
  const entry: Entry = {
    apiVersion,
    kind,
    name,
    namespace,
    object: isWorkload ? { apiVersion, kind, metadata: { name, namespace } } : object,
    operator,
    isWorkload,
    references,
    consumers: isWorkload && !isSpokenFor(object) ? toConsumers(kind, object) : new Map(),
    containerInputs: isWorkload ? readContainerInputs(kind, object) : undefined,
    tlsInputs: isWorkload && !isSpokenFor(object) ? readTlsInputs(kind, object) : [],
    login: isLogin(object) ? readLogin(object, draft) : undefined,
    accountSet: isAccountSet(object) ? readAccountSet(object, draft) : undefined,
    adminRotation: readAdminRotation(object),
    mentions: new Set(mayReadSecrets(object) ? texts.flatMap(findAccountSecret) : []),
    alteredRoles: new Set(texts.flatMap(findAlteredRoles)),
    order: readDeploymentOrder(object),
  }
  if (!operator) return entry
  for (const reference of operator.references(object)) {
    // A field for a user matters even if it is empty: it may have been meant for an account.
    if (reference.name === '' && reference.username === undefined) continue
    const where = `${reference.field} of ${kind} ${JSON.stringify(name)}`
    references.push({ ...reference, namespace: reference.namespace || namespace, where, operator, entry })
  }
  return entry
}

/** The names of the ConfigMaps whose data the checks of this workload need. */
export const configMapsOf = ({ containerInputs, tlsInputs }: Entry): readonly string[] => [
  ...(containerInputs?.savingContainers.flatMap(({ configMaps }) => configMaps) ?? []),
  ...tlsInputs.flatMap(listTlsSources).flatMap(({ kind, name }) => (kind === 'ConfigMap' ? name : [])),
]

/**
 * Whether to ignore this workload as a consumer. A Deployment represents its ReplicaSets, and a terminated pod no
 * longer uses any Secret.
 */
const isSpokenFor = (object: Json): boolean =>
  (object.kind === 'ReplicaSet' && findOwner(object) !== undefined) ||
  (object.kind === 'Pod' && ['Succeeded', 'Failed'].includes(textAt(object, 'status', 'phase') ?? ''))

/** Every string value, at any depth. A part that YAML aliases repeat is read once. */
function findTexts(object: Json): readonly string[] {
  const texts: string[] = []
  const parts = new Set<object>([object])
  for (const part of parts) {
    for (const value of Object.values(part)) {
      if (typeof value === 'string') texts.push(value)
      else if (typeof value === 'object' && value !== null) parts.add(value)
    }
  }
  return texts
}

/** The API groups of RBAC, admission policies and kustomize, whose objects name Secrets without reading them. */
const ONLY_NAMING = /^(rbac\.authorization|admissionregistration|kustomize\.config)\.k8s\.io$/

const mayReadSecrets = (object: Json): boolean =>
  !isKnown(object) && object.kind !== 'Secret' && !ONLY_NAMING.test(groupOf(object))

/**
 * Finds the names of account Secrets in a value. It splits at slashes, because some kinds write NAMESPACE/NAME or
 * NAME/KEY.
 */
const findAccountSecret = (text: string): readonly string[] =>
  text.split('/', 3).filter((part) => credentialNamedBy(part) !== undefined)
