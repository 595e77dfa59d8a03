/** What the tests of the operator's admission policies share. */
import { expect } from 'vitest'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import type { Anything } from '../support/kube.ts'

export const SECRETS = '/api/v1/namespaces/db/secrets'
export const DRY = '?dryRun=All'
export const SOON = { timeout: 60_000, interval: 200 }
export const PREFIX = 'credentials.cozystack.io'

export type Call = [method: string, path: string, body?: object]

export const refusal = (message: string, code = 422) => ({ code, message: expect.stringContaining(message) })

/** An account Secret as the operator creates it. A change to `undefined` leaves that entry out. */
export const account = (name: string, { labels, annotations, stringData, ...more }: Anything = {}) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    name,
    namespace: 'db',
    labels: { [ACCOUNT_SET_LABEL]: 'orders', [`${PREFIX}/account`]: 'true', ...labels },
    annotations: { [`${PREFIX}/format`]: 'scram-sha-256', ...annotations },
  },
  stringData: { username: 'web', ...stringData },
  ...more,
})

export const FOREIGN = { labels: { [ACCOUNT_SET_LABEL]: undefined } }

export const rbac = (kind: string, name: string, more: object) => ({
  apiVersion: 'rbac.authorization.k8s.io/v1',
  kind,
  metadata: { name, namespace: 'db' },
  ...more,
})
export const binding = (kind: string, name: string, users: readonly string[]) =>
  rbac('RoleBinding', name, {
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind, name },
    subjects: users.map((user) => ({ kind: 'User', name: user })),
  })
