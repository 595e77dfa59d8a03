import { type SyncCluster, TENANT } from './sync-cluster.ts'

const KEY = 'credentials.cozystack.io/'
const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`

/** Creates the Secret of the team `orders.analysts`, as the operator would. */
export async function declareTeam(cluster: Pick<SyncCluster, 'admin'>): Promise<void> {
  await cluster.admin.create(SECRETS, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: 'orders.analysts.account',
      labels: {
        [`${KEY}account`]: 'true',
        [`delivery.${KEY}account-set`]: 'orders',
        [`${KEY}team`]: 'analysts',
      },
      annotations: {
        [`${KEY}team-owner`]: `${TENANT}/orders`,
        [`${KEY}team-format`]: 'scram-sha-256',
        [`${KEY}max-ttl`]: '8h',
      },
    },
  })
}
