/** Vault as it runs in production: with TLS, Raft storage, an audit log and Kubernetes authentication. Needs Linux. */
import { rmSync } from 'node:fs'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { until } from '../../test/support/control-plane/start.ts'
import { HOST } from '../../test/support/databases/server.ts'
import { onProcessEnd, startDaemon } from '../../test/support/processes/daemon.ts'
import { freePorts } from '../../test/support/processes/ports.ts'
import { bareEnv } from '../../test/support/processes/program.ts'
import { program } from '../../test/support/tools/programs.ts'
import { type BareSend, createBareClient } from '../bare-client.ts'
import type { Cluster } from '../cluster/setup.ts'
import type { Bench } from '../measure.ts'
import { createServiceAccount } from './site.ts'

const POLICY = `
  path "database/creds/*" { capabilities = ["read"] }
  path "sys/leases/revoke" { capabilities = ["update"] }
  path "sys/leases/revoke-prefix/database/creds/*" { capabilities = ["update", "sudo"] }`

/** Starts and unseals Vault. The ServiceAccount `default/caller` can log in with the role `caller`. */
export async function startVaultServer(bench: Bench, cluster: Cluster) {
  const { plane } = cluster
  // Raft cannot turn off fsync, so its files are in memory. etcd does not wait for a disk either.
  const folder = await mkdtemp('/dev/shm/mintonce-bench-vault.')
  onProcessEnd(() => rmSync(folder, { recursive: true, force: true }))
  const [port, clusterPort] = await freePorts(2)
  const [address, clusterAddress] = [`${HOST}:${port}`, `${HOST}:${clusterPort}`]
  const url = `https://${address}`
  const { certFile, keyFile } = await plane.serverCertificateFor([HOST])
  const config = {
    api_addr: url,
    cluster_addr: `https://${clusterAddress}`,
    disable_mlock: true,
    // The multiplier that Vault recommends for production. It shortens the first election.
    storage: { raft: { path: folder, node_id: 'bench', performance_multiplier: '1' } },
    listener: {
      tcp: { address, cluster_address: clusterAddress, tls_cert_file: certFile, tls_key_file: keyFile },
    },
  }
  const configFile = join(folder, 'config.json')
  await writeFile(configFile, JSON.stringify(config))
  const [vault, flags] = [await program('vault'), ['server', `-config=${configFile}`]]
  const daemon = await startDaemon('vault', vault, flags, join(folder, 'log'), bareEnv({ HOME: folder }))
  bench.atEnd(daemon.end)

  const anonymous = createBareClient({ url, ca: plane.ca, token: '' })
  const answers = (path: string) => () => anonymous('GET', path).then(() => true)
  await until('Vault listens', answers('/v1/sys/init'), [daemon])
  const { keys, root_token } = await anonymous('PUT', '/v1/sys/init', {
    secret_shares: 1,
    secret_threshold: 1,
  })
  await anonymous('PUT', '/v1/sys/unseal', { key: keys[0] })
  await until('Vault is active', answers('/v1/sys/health'), [daemon])

  const root: BareSend = (method, path, body) => anonymous(method, path, body, root_token)
  await root('PUT', '/v1/sys/audit/file', { type: 'file', options: { file_path: join(folder, 'audit.log') } })
  await enableKubernetesAuth(root, cluster)
  return { anonymous, root, vault, env: { VAULT_ADDR: url, VAULT_CACERT: plane.caFile, HOME: folder } }
}

async function enableKubernetesAuth(root: BareSend, cluster: Cluster): Promise<void> {
  const { url, ca, issuer } = cluster.plane
  await root('POST', '/v1/sys/auth/kubernetes', { type: 'kubernetes' })
  await root('POST', '/v1/auth/kubernetes/config', {
    kubernetes_host: url,
    kubernetes_ca_cert: ca,
    token_reviewer_jwt: await createServiceAccount(cluster, 'vault', ['system:auth-delegator']),
    disable_local_ca_jwt: true,
  })
  await root('PUT', '/v1/sys/policies/acl/caller', { policy: POLICY })
  await root('POST', '/v1/auth/kubernetes/role/caller', {
    bound_service_account_names: 'caller',
    bound_service_account_namespaces: 'default',
    audience: issuer,
    token_policies: 'caller',
  })
}
