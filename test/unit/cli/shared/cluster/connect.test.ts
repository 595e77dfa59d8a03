import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { connectForExec } from '../../../../../cli/shared/cluster/connect.ts'
import { createExec } from '../../../../../cli/shared/k8s/node-exec.ts'
import { startExecEndpoint } from '../../../../support/network/exec-endpoint.ts'
import { kubeconfig } from '../../../../support/network/kubeconfig-file.ts'
import { createAuthority, temporaryFolder } from '../../../../support/network/loopback.ts'

const TARGET = { namespace: 'tenant-acme', pod: 'db-0', container: 'mariadb', command: ['true'] }
const DONE = { ok: true, value: { stdout: '', stderr: '', exitCode: 0 } }

describe('exec', () => {
  async function setUp() {
    const folder = await temporaryFolder()
    const { ca, issue } = await createAuthority(folder, 'api')
    const { cert, key } = await issue('server')
    const endpoint = await startExecEndpoint({ react: () => ({ run: ['true'] }), tls: { cert, key } })
    onTestFinished(() => endpoint.stop())
    const file = async (name: string, content: string): Promise<string> => {
      const path = join(folder, name)
      await writeFile(path, content)
      return path
    }
    return { ...endpoint, ca, file, folder }
  }

  const run = async (...args: Parameters<typeof connectForExec>) =>
    createExec(await connectForExec(...args), { timeoutMs: 20_000, maxBytes: 1000 })(TARGET, '')

  test('reads the ServiceAccount token again for each command', async () => {
    const { url: kubeUrl, requests, ca, file } = await setUp()
    const kubeCaFile = await file('ca.crt', ca)
    const kubeTokenFile = await file('token', 'first\n')
    const config = { kubeUrl, kubeCaFile, kubeTokenFile }
    const exec = createExec(await connectForExec(config, undefined), { timeoutMs: 20_000, maxBytes: 1000 })
    expect(await exec(TARGET, '')).toEqual(DONE)
    await file('token', 'second')
    expect(await exec(TARGET, '')).toEqual(DONE)
    expect(requests.map(({ authorization }) => authorization)).toEqual(['Bearer first', 'Bearer second'])
  })

  test('sends nothing when the file holds no token', async () => {
    const { url: kubeUrl, requests, ca, file } = await setUp()
    const config = {
      kubeUrl,
      kubeCaFile: await file('ca.crt', ca),
      kubeTokenFile: await file('token', 'two\nlines of hunter2'),
    }
    const answer = await run(config, undefined)
    expect(answer).toEqual({
      ok: false,
      failure: { reason: 'kube_unreachable', call: 'create pods/exec', why: 'NO_CREDENTIALS', sent: false },
    })
    expect(requests).toEqual([])
  })

  test('logs in as the user of a kubeconfig', async () => {
    const { url: server, requests, ca, folder } = await setUp()
    const path = await kubeconfig(join(folder, 'kubeconfig'), {
      cluster: { server, 'certificate-authority-data': Buffer.from(ca).toString('base64') },
      user: { token: 'of-the-kubeconfig' },
    })
    const elsewhere = { kubeUrl: 'https://127.0.0.1:1', kubeCaFile: '/nowhere', kubeTokenFile: '/nowhere' }
    expect(await run(elsewhere, { path, context: undefined })).toEqual(DONE)
    expect(requests).toMatchObject([{ authorization: 'Bearer of-the-kubeconfig' }])
  })
})
