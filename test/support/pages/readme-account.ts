import type { Admin } from '../kube.ts'
import { readObjects } from './page.ts'

/** Creates the README's self-declared Secret: the account `orders.web` in the namespace `default`. */
export async function declareReadmeAccount(admin: Admin): Promise<void> {
  const [secret] = await readObjects('examples/any-cluster/postgres.yaml')
  await admin.create('/api/v1/namespaces/default/secrets', secret)
}
