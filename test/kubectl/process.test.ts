import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { helpOf } from '../../src/kubectl/help.ts'
import { ended, ROOT } from '../cli/command.ts'
import { bareEnv } from '../helpers/program.ts'
import { temporaryFolder } from '../k8s/loopback.ts'

// A shell script plays kubectl here. The real one runs in test/cluster/kubectl-{plugins,login}.test.ts.

const MINT = `'${process.execPath}' '${join(ROOT, 'src/kubectl-mint.ts')}'`
const ANSWER = `echo '${JSON.stringify({
  apiVersion: 'credentials.cozystack.io/v1alpha1',
  kind: 'CredentialRequest',
  status: { username: 'web', password: 'hunter2', issuedAt: '2026-10-02T09:14:07Z' },
})}'`

async function shell(script: string, { create = ANSWER, config = 'echo {}', version = '' } = {}) {
  const cwd = await temporaryFolder()
  const kubectl = `#!/bin/sh
    case "$1 $2" in
      mint*) shift; exec ${MINT} "$@";;
      config*) ${config};;
      version*) echo '{"clientVersion": {"gitVersion": "${version}"}}';;
      get*) echo 7;;
      'create secret') cat >/dev/null;;
      *) echo "$3" >> sent; ${create};;
    esac`
  await writeFile(join(cwd, 'kubectl'), kubectl, { mode: 0o755 })
  const result = await ended(
    spawn('sh', ['-ec', script], { cwd, env: bareEnv({ PATH: `${cwd}:${process.env.PATH}` }) }),
  )
  return { ...result, sent: await readFile(join(cwd, 'sent'), 'utf8').catch(() => '') }
}

test('the examples in the help run', async () => {
  const [, examples] = /Examples:\n(.*?)\n\n\S/s.exec(helpOf('mint')) ?? []
  const { code, stdout, stderr } = await shell(
    `psql() { test -n "$PGPASSWORD"; }\n${examples}\ncat orders.env`,
  )
  expect(code, stderr).toBe(0)
  expect(stdout).toContain("DB_PASSWORD='hunter2'")
})

test('says when kubectl is missing', async () => {
  expect(await shell(`PATH=/nowhere ${MINT} web`)).toMatchObject({
    code: 2,
    stderr: 'error: cannot run kubectl (ENOENT): it must be on the PATH\n',
  })
})

test('without a context, uses the namespace of the pod, and sends nothing outside a pod', async () => {
  const config = 'echo "error: current-context must exist in order to minify" >&2; exit 1'
  const inPod = await shell('KUBERNETES_SERVICE_HOST=127.0.0.1 POD_NAMESPACE=jobs kubectl mint web', {
    config,
  })
  expect(inPod.sent).toContain('/namespaces/jobs/credentials/web/mint')
  expect(await shell('kubectl mint web', { config })).toMatchObject({ code: 2, sent: '' })
})

test('adds the path of the server for a kubectl that would drop it', async () => {
  const config = `echo '{"clusters": [{"cluster": {"server": "https://127.0.0.1/k8s/c-1/"}}]}'`
  expect((await shell('kubectl mint web', { config, version: 'v1.32.4' })).sent).toMatch(
    '--raw=/k8s/c-1/apis/',
  )
})

test.each([
  ['is killed', 'kill -KILL $$', 6],
  ['fails in unfamiliar words', 'echo "error: something new" >&2; exit 1', 6],
  ['is still waiting when the plug-in is interrupted', 'kill -INT $PPID; exec sleep 60', 130],
])('the outcome is unknown if kubectl %s', async (_what, create, code) => {
  expect(await shell('kubectl mint web', { create })).toMatchObject({
    code,
    stdout: '',
    stderr: expect.stringContaining('Mint again'),
  })
})

test('does not wait for a browser that the login left running', async () => {
  const create = `sleep 120 >/dev/null & echo $! > browser; ${ANSWER}`
  expect(await shell('kubectl mint web -o password; kill $(cat browser)', { create })).toMatchObject({
    code: 0,
    stdout: 'hunter2\n',
  })
})

test.each(['>&-', '>/dev/null', '1<kubectl'])(
  'sends nothing if the output goes to %s',
  async (redirection) => {
    expect(await shell(`exec ${MINT} web ${redirection}`)).toMatchObject({
      code: 2,
      sent: '',
      stderr: expect.stringContaining('the password would be lost'),
    })
  },
)

test('leaves the terminal to kubectl for logging in, and warns about the scroll-back', async () => {
  const create = `test -t 0 && grep -q CredentialRequest "\${2#*=}" && ${ANSWER}`
  const { stdout } = await shell('script -qec "kubectl mint web -o password" /dev/null', { create })
  expect(stdout).toMatch(/^warning: .*scroll-back.*\r\nhunter2\r\n$/)
})
