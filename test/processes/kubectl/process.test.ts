import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { helpOf } from '../../../cli/kubectl/help.ts'
import { kubeconfig } from '../../support/network/kubeconfig-file.ts'
import { temporaryFolder } from '../../support/network/loopback.ts'
import { ended, serveCommand } from '../../support/processes/cli.ts'
import { bareEnv, NO_ABORT_TIMEOUT } from '../../support/processes/program.ts'
import { ROOT } from '../../support/root.ts'

// A shell script plays kubectl here. The real one runs in test/control-plane/kubectl-{plugins,login}.test.ts.

const MINT = `'${process.execPath}' '${join(ROOT, 'cli/kubectl/kubectl-mint.ts')}'`
const ANSWER = `echo '${JSON.stringify({
  apiVersion: 'credentials.cozystack.io/v1alpha1',
  kind: 'CredentialRequest',
  metadata: { namespace: 'default', name: 'web' },
  status: { username: 'web', password: 'hunter2', issuedAt: '2026-10-02T09:14:07Z' },
})}'`

const CREDENTIAL = `echo '${JSON.stringify({
  apiVersion: 'credentials.cozystack.io/v1alpha1',
  kind: 'Credential',
  metadata: { uid: 'u', resourceVersion: '7' },
  spec: {},
  status: {
    password: { at: '2026-10-02T09:14:07Z' },
    history: [],
    conditions: [{ type: 'Applied', status: 'True' }],
  },
})}'`

async function shell(script: string, { create = ANSWER, config = 'echo {}', version = '' } = {}) {
  const cwd = await temporaryFolder()
  const kubectl = `#!/bin/sh
    case "$1 $2" in
      mint*) shift; exec ${MINT} "$@";;
      config*) ${config};;
      version*) echo '{"clientVersion": {"gitVersion": "${version}"}}';;
      */secrets/*) echo '{"kind": "Secret", "metadata": {}}';;
      'get --raw'*) ${CREDENTIAL};;
      get*) echo 7;;
      replace*) echo "$@" >> sent; test ! -f /dev/stdin && cat;;
      proxy*) exit 1;;
      port-forward*) echo 'Forwarding from 127.0.0.1:1 -> 5432';;
      *) echo "$3" >> sent; ${create};;
    esac`
  await writeFile(join(cwd, 'kubectl'), kubectl, { mode: 0o755 })
  for (const program of ['psql', 'report'])
    await writeFile(join(cwd, program), '#!/bin/sh\ntest -n "$PGPASSWORD"', { mode: 0o755 })
  const result = await ended(
    spawn('sh', ['-ec', script], { cwd, env: bareEnv({ PATH: `${cwd}:${process.env.PATH}` }) }),
  )
  return { ...result, sent: await readFile(join(cwd, 'sent'), 'utf8').catch(() => '') }
}

test('the examples in the help run', async () => {
  const [, examples = ''] = /Examples:\n(.*?)\n\n\S/s.exec(helpOf('mint')) ?? []
  // This example runs until it gets a signal.
  const untilShown = (line: string) => `touch held; ${line} > held &
    until grep -q hunter2 held; do kill -0 $!; sleep 0.1; done
    kill $!; wait $! || echo "held until $?"`
  const script = examples.replace(/kubectl mint .*--hold.*/, untilShown)
  const { code, stdout, stderr } = await shell(`${script}\ncat orders.env`)
  expect(code, stderr).toBe(0)
  expect(stdout).toContain('held until 143')
  expect(stdout).toContain("DB_PASSWORD='hunter2'")
})

test("--to-secret keeps the password out of kubectl's arguments and of temporary files", async () => {
  const { code, stderr, sent } = await shell('kubectl mint web --to-secret login --request-timeout=1m')
  expect(code, stderr).toBe(0)
  expect(sent).toMatch(/^replace --filename=- --raw=\S+\/secrets\/login\?fieldManager=[\w-]+ --v=6$/m)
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
  ['is still waiting when the plugin is interrupted', 'kill -INT $PPID; exec sleep 60', 130],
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
  const config = `echo '{"users": [{"user": {"exec": {}}}]}'`
  const { stdout } = await shell('script -qec "kubectl mint web -o password" /dev/null', { create, config })
  expect(stdout).toMatch(/^.*scroll-back.*\r\nhunter2\r\n$/)
})

test('without kubectl, the plugins mint, wait, complete and revoke against `mintonce dev`', async () => {
  const { origin, stop } = await serveCommand([])
  onTestFinished(async () => void (await stop('SIGINT')))
  const file = await kubeconfig(join(await temporaryFolder(), 'config'), {
    cluster: { server: origin },
    user: { token: 'tenant-admin' },
  })
  const run = (name: string, args: string, nodeFlags = '') =>
    shell(
      `PATH=/nowhere '${process.execPath}' ${nodeFlags} '${ROOT}/cli/kubectl/kubectl-${name}.ts' --kubeconfig ${file} -n tenant-acme --group core.cozystack.io ${args}`,
    )
  expect(await run('mint', 'orders.web -o password')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^\w{32}\n$/),
  })
  expect((await run('mint', 'orders.web --ttl 1h')).stdout).toMatch(/\nexpiresAt: \S+Z\n$/)
  expect(await run('mint', `redis-cache.default --ttl 1h -- /bin/sh -c 'echo $DB_USERNAME'`)).toMatchObject({
    code: 0,
    stdout: 'default\n',
    stderr: expect.stringMatching(
      /expires at .*may still work\. The change is stored, but mintonce cannot tell/s,
    ),
  })
  const completed = await run('complete-mint', 'ord', `--import '${NO_ABORT_TIMEOUT}'`)
  expect(completed.stdout).toMatch(/^orders\.web\t.*Minted\n/)
  // No operator reports on this account.
  expect(await run('mint', 'redis-cache.default --wait')).toMatchObject({
    code: 9,
    stderr: expect.stringContaining('cannot tell when the engine applies it'),
  })
  expect(await run('revoke', '--help >/dev/full')).toMatchObject({
    code: 1,
    stderr: 'error: standard output cannot be written (ENOSPC)\n',
  })
  expect(await run('revoke', 'orders.web >/dev/full')).toMatchObject({
    code: 6,
    stderr: expect.stringContaining('(ENOSPC): the revocation is stored'),
  })
  expect(await run('mint', 'orders.web --group other.example')).toMatchObject({
    code: 4,
    stderr: expect.stringContaining('--group'),
  })
})

test('without kubectl, a credential plugin gets the terminal', async () => {
  const exec = { command: '/bin/sh', args: ['-c', 'test -t 0 && echo "$KUBERNETES_EXEC_INFO" >&2'] }
  const file = await kubeconfig(join(await temporaryFolder(), 'config'), {
    cluster: { server: 'https://127.0.0.1:1' },
    user: { exec },
  })
  const { stdout } = await shell(
    `script -qec "PATH=/nowhere KUBERC=off ${MINT} web --kubeconfig ${file}" /dev/null`,
  )
  expect(stdout).toContain('"spec":{"interactive":true}')
})
