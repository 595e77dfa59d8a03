/**
 * Builds the Kubernetes Events about account Secrets, but does not send them. A *foreign* Secret has the name of an
 * account Secret, but mintonce must not write it, for example because something else created it.
 */
import type { KubeEvent, StoredSecret } from '../k8s/objects.ts'
import type { HistoryEntry } from './secret/record.ts'

export type Regarding = KubeEvent['regarding']

export function issuedEvent(
  operation: 'Mint' | 'Revoke',
  regarding: Regarding,
  { username, by, reason }: Pick<HistoryEntry, 'by' | 'reason'> & { readonly username: string },
): KubeEvent {
  const done = operation === 'Mint' ? 'issued' : 'revoked'
  return {
    type: 'Normal',
    reason: operation === 'Mint' ? 'CredentialIssued' : 'CredentialRevoked',
    action: operation,
    note: `password of user ${username} ${done} by ${by}${reason ? `, with the reason ${JSON.stringify(reason)}` : ''}`,
    regarding,
  }
}

/** The warning Event for a foreign Secret that has the name of an account Secret. */
export const foreignEvent = (regarding: Regarding, secret: string, why: string): KubeEvent => ({
  type: 'Warning',
  reason: 'AccountSecretForeign',
  action: 'Refuse',
  note: `Secret ${secret} holds the name of an account Secret and is left alone: ${why}`,
  regarding,
})

/** The warning Event for replacing the Secret of an earlier release or user, whose password someone may know. */
export const leftoverEvent = (regarding: Regarding, secret: string): KubeEvent => ({
  type: 'Warning',
  reason: 'AccountSecretReplaced',
  action: 'Replace',
  note: `Secret ${secret} of an earlier release or user was replaced; its password, which somebody may know, stops working once the engine has applied the new Secret`,
  regarding,
})

export const regardingSecret = ({ namespace = '', name, uid }: StoredSecret['metadata']): Regarding => ({
  apiVersion: 'v1',
  kind: 'Secret',
  namespace,
  name,
  uid,
})
