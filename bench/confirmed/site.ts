/** A cluster with the mint service, the operator and one PostgreSQL server, and a ServiceAccount that may mint. */
import { delimiter, dirname, join } from 'node:path'
import { kubeconfig } from '../../test/support/network/kubeconfig-file.ts'
import { command } from '../../test/support/processes/command.ts'
import { ROOT } from '../../test/support/root.ts'
import { buildRelease, LAST_RELEASE, type Version } from '../../test/support/tools/releases.ts'
import { type Cluster, startCluster } from '../cluster/setup.ts'
import type { Bench } from '../measure.ts'
import { workFolder } from '../servers.ts'

export const NAMESPACE = 'orders'

export type Site = Awaited<ReturnType<typeof startSite>>

/** The row creates `NAMESPACE`, because it chooses the address of the server. */
export async function startSite(bench: Bench, version: Version) {
  const clone = version === 'today' ? ROOT : await buildRelease(LAST_RELEASE)
  const build = { folder: version === 'today' ? await workFolder(bench) : clone }
  bench.doing('starting the cluster')
  const cluster = await startCluster(bench, version, 1, { hasOneServer: true, auditsEveryone: true })
  await cluster.enforcePolicies()
  await cluster.start('mint', build)
  await cluster.start('operator', build)

  const { url, caFile, folder, binaries } = cluster.plane
  const token = await createServiceAccount(cluster, 'caller', ['mintonce:mint', 'mintonce:view'])
  const env = {
    PATH: [join(clone, 'bin'), dirname(binaries.kubectl), process.env.PATH].join(delimiter),
    HOME: folder,
    TMPDIR: folder,
    // With this variable, Node parses all of its root certificates at startup.
    NODE_EXTRA_CA_CERTS: '',
    KUBECONFIG: await kubeconfig(join(folder, 'caller.kubeconfig'), {
      cluster: { server: url, 'certificate-authority': caFile },
      user: { token },
    }),
  }
  const kubectl = (...args: string[]) => command(binaries.kubectl, args, { env })
  return {
    cluster,
    server: cluster.serverOf(NAMESPACE),
    /** Of the ServiceAccount `default/caller`. */
    token,
    /** Runs kubectl with that token and the plugins of that version. */
    kubectl,
    runPlugin: (...args: string[]) => kubectl(...args, '-n', NAMESPACE),
  }
}

/** Creates a ServiceAccount in `default` that has these ClusterRoles everywhere, and returns its token. */
export async function createServiceAccount(
  { admin, plane }: Cluster,
  name: string,
  roles: readonly string[],
) {
  await admin.create('/api/v1/namespaces/default/serviceaccounts', { metadata: { name } })
  for (const role of roles)
    await admin.create('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
      metadata: { name: `${name}:${role}` },
      roleRef: { kind: 'ClusterRole', name: role },
      subjects: [{ kind: 'ServiceAccount', namespace: 'default', name }],
    })
  return plane.tokenOf('default', name)
}
