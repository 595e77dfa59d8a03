/** People with their own client certificate, which stands in for an identity provider's token. */
import { dirname, join } from 'node:path'
import { issue } from '../support/certificates.ts'
import { writeKubeconfig } from '../support/control-plane/client.ts'
import { kubectl } from '../support/node/cluster.ts'

/** Writes a kubeconfig into `folder`, and returns its path. The test node keeps its CA beside the administrator's. */
export async function signIn(folder: string, user: string, group: string): Promise<string> {
  const ca = join(dirname(process.env.KUBECONFIG ?? ''), 'ca')
  const signer = { certFile: `${ca}.crt`, keyFile: `${ca}.key` }
  const pair = await issue(folder, user, `/O=${group}/CN=${user}`, ['extendedKeyUsage=clientAuth'], signer)
  const url = await kubectl('config view --minify -o jsonpath={.clusters[0].cluster.server}')
  return writeKubeconfig(join(folder, `${user}.kubeconfig`), url, signer.certFile, pair)
}
