/** What examples up to 0.7.0 declared beside their server, and what existing installations may therefore still have. */
import type { Anything } from '../kube.ts'

/** An account and a Login that deliver the admin Secret `name` in the namespace `db`. */
export const adminLogin = (name = 'orders-admin', username = 'postgres'): [Anything, Anything] => [
  {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'Opaque',
    metadata: {
      name: `${name}.account`,
      namespace: 'db',
      labels: { 'credentials.cozystack.io/account': 'true' },
      annotations: {
        'credentials.cozystack.io/format': 'sha512-crypt',
        'credentials.cozystack.io/deliver-to': `db/${name}`,
      },
    },
    stringData: { username },
  },
  {
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'Login',
    metadata: { name, namespace: 'db' },
    spec: { credentials: { names: [name] }, settleSeconds: 0 },
  },
]
