import type { HelmRelease, KubeEvent, StoredSecret } from '../k8s/objects.ts'
import type { Application } from './application.ts'

type Regarding = KubeEvent['regarding']

export function issuedEvent(
  operation: 'Mint' | 'Revoke',
  regarding: Regarding,
  { username, by }: { readonly username: string; readonly by: string },
): KubeEvent {
  const done = operation === 'Mint' ? 'issued' : 'revoked'
  return {
    type: 'Normal',
    reason: operation === 'Mint' ? 'CredentialIssued' : 'CredentialRevoked',
    action: operation,
    note: `password of user ${username} ${done} by ${by}`,
    regarding,
  }
}

export const regardingApplication = (
  { group, kind, name }: Application,
  release: HelmRelease,
): Regarding => ({
  apiVersion: `${group}/v1alpha1`,
  kind,
  namespace: namespaceOf(release),
  name,
  uid: release.metadata.uid,
})

/** A Secret that is not ours holds the name of an account Secret. */
export const foreignEvent = (regarding: Regarding, secret: string, why: string): KubeEvent => ({
  type: 'Warning',
  reason: 'AccountSecretForeign',
  action: 'Refuse',
  note: `Secret ${secret} holds the name of an account Secret and is left alone: ${why}`,
  regarding,
})

/** A password that somebody may know was replaced together with the Secret of an earlier release. */
export const leftoverEvent = (regarding: Regarding, secret: string): KubeEvent => ({
  type: 'Warning',
  reason: 'AccountSecretReplaced',
  action: 'Replace',
  note: `Secret ${secret} of an earlier release or user was replaced; its password, which somebody may know, is no longer valid`,
  regarding,
})

export const regardingSecret = ({ namespace = '', name, uid }: StoredSecret['metadata']): Regarding => ({
  apiVersion: 'v1',
  kind: 'Secret',
  namespace,
  name,
  uid,
})

const namespaceOf = ({ metadata }: HelmRelease): string => metadata.namespace ?? ''

export const regardingRelease = (release: HelmRelease): Regarding => ({
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  namespace: namespaceOf(release),
  name: release.metadata.name,
  uid: release.metadata.uid,
})
