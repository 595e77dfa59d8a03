/** Counts how often a kubectl command runs a credential plugin. */
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { succeed } from '../test/support/processes/command.ts'

const apiVersion = 'client.authentication.k8s.io/v1'

/** Calls `run` with a copy of the current kubeconfig, in which a non-interactive plugin provides the credentials. */
export async function countPluginRuns(run: (kubeconfig: string) => Promise<unknown>): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-bench.'))
  const file = (name: string) => join(folder.path, name)
  const view = [
    'config',
    'view',
    '--raw',
    '--minify',
    '--flatten',
    '--output=json',
    `--kubeconfig=${process.env.KUBECONFIG}`,
  ]
  const config = JSON.parse(await succeed('kubectl', view))
  const [entry] = config.users
  const { token, 'client-certificate-data': certificate, 'client-key-data': key } = entry.user
  const status = token ? { token } : { clientCertificateData: atob(certificate), clientKeyData: atob(key) }
  const args = ['-c', 'printf . >> "$0"; cat "$1"', file('runs'), file('credential')]
  entry.user = { exec: { apiVersion, interactiveMode: 'Never', command: 'sh', args } }
  await writeFile(file('credential'), JSON.stringify({ apiVersion, kind: 'ExecCredential', status }))
  await writeFile(file('config'), JSON.stringify(config))

  await run(file('config'))
  return (await readFile(file('runs'))).length
}
