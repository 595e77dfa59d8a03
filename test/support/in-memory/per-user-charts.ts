/** Releases of the Cozystack RabbitMQ and MongoDB charts, which keep each password in its own Secret. */
import { encodeData } from '../../../src/core/text.ts'
import { releaseOf } from '../../contract/tenant.ts'
import { readObjects } from '../pages/page.ts'
import { Cluster, merged, RELEASES } from './conversion-cluster.ts'

export type PerUserKind = 'RabbitMQ' | 'MongoDB'

/** A cluster with one release, which is converted with the example definition of its kind. */
export async function clusterWith(kind: PerUserKind, release: string, users: object): Promise<Cluster> {
  const cluster = new Cluster()
  const file = `examples/cozystack/definitions/${kind.toLowerCase()}.yaml`
  const [definition] = await readObjects(file)
  cluster.files = [{ file, definition }]
  const stock = merged(definition, { spec: { credentials: null } })
  await cluster.admin.create('/apis/cozystack.io/v1alpha1/applicationdefinitions', stock)
  await cluster.admin.create(RELEASES, releaseOf(kind, release, { users }))
  await cluster.flux()
  return cluster
}

/** A Secret that Helm has installed for `release`, if one is given. */
export const secretOf = (name: string, data: Readonly<Record<string, string>>, release?: string) => ({
  metadata: { name, ...(release && { annotations: { 'meta.helm.sh/release-name': release } }) },
  data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, encodeData(value)])),
})
