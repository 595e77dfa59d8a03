/**
 * The manual's kubelogin command, with the real kubelogin, the worker, the operator and PostgreSQL. The identity provider
 * is scripted, and issues a refresh token only for the scope `offline_access`.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { symlink, writeFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { delimiter, dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { PATIENT } from '../support/backends/settings.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { kubeconfig } from '../support/network/kubeconfig-file.ts'
import { answerJson } from '../support/network/loopback.ts'
import { socketFolder } from '../support/network/socket-folder.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects } from '../support/pages/page.ts'
import { type Served, serveWorker } from '../support/processes/cli.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { bareEnv } from '../support/processes/program.ts'
import { goTools } from '../support/tools/go.ts'
import { type OidcIssuer, startIssuer } from './oidc-issuer.ts'
import { type QuickStart, startQuickStart } from './quick-start.ts'

const JANE = 'jane@example.org'
const TOKEN_SECONDS = 20

let site: QuickStart
let plugins: Plugins
let issuer: OidcIssuer
let worker: Served
/** The sign-ins of the current test, and the tokens that it has received. */
let provider: { readonly signIns: URLSearchParams[]; readonly tokens: string[] }

async function serveSignIn(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '', issuer.url)
  if (pathname === '/authorize') {
    provider.signIns.push(searchParams)
    const location = `${searchParams.get('redirect_uri')}?code=code&state=${searchParams.get('state')}`
    return void response.writeHead(302, { location }).end()
  }
  const signIn = provider.signIns.at(-1)
  const isRefresh = new URLSearchParams(await text(request)).has('refresh_token')
  const token = await issuer.sign({
    ...{ aud: 'mintonce', sub: JANE, email: JANE, email_verified: true },
    exp: Math.floor(Date.now() / 1000) + TOKEN_SECONDS,
    nonce: isRefresh ? undefined : signIn?.get('nonce'),
  })
  provider.tokens.push(token)
  const refresh = signIn?.get('scope')?.split(' ').includes('offline_access') && { refresh_token: 'refresh' }
  answerJson(response, { token_type: 'Bearer', access_token: 'unused', id_token: token, ...refresh })
}

beforeAll(async () => {
  const kubelogin = join(await goTools('kubelogin'), 'kubelogin')
  ;[site, plugins] = await Promise.all([startQuickStart(), buildPlugins()])
  const { plane } = site
  await symlink(kubelogin, join(plugins.bin, 'kubectl-oidc_login'))
  issuer = await startIssuer(plane, serveSignIn)
  const config = await kubeconfig(join(plane.folder, 'worker.kubeconfig'), {
    cluster: { server: plane.url, 'certificate-authority': plane.caFile },
    user: { token: await plane.tokenOf('mintonce', 'mintonce') },
  })
  const claimMappings = { username: { claim: 'email', prefix: '' } }
  worker = await serveWorker(['--kubeconfig', config], {
    ...PATIENT,
    NODE_EXTRA_CA_CERTS: plane.caFile,
    MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify({
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'AuthenticationConfiguration',
      jwt: [{ issuer: { url: issuer.url, audiences: ['mintonce'] }, claimMappings }],
    }),
  })
  const [role] = await readObjects('examples/account-sets/team-rbac.yaml')
  await plane.apply([role])
  await succeed(plane, `-n db create rolebinding jane --role=${role.metadata.name} --user=${JANE}`.split(' '))
})
afterAll(async () => {
  issuer?.stop()
  await worker?.stop('SIGTERM')
  await Promise.all([plugins?.remove(), site?.stop()])
})

async function isAccepted(token: string | undefined): Promise<boolean> {
  const url = `${worker.origin}/apis/core.cozystack.io/v1alpha1/namespaces/db/credentials/orders.analysts`
  return (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).status !== 401
}

/** Runs a command until the mint service rejects every token so far, and then lets it succeed. */
async function outlastToken(setting: string, hasTerminal: boolean) {
  provider = { signIns: [], tokens: [] }
  const { caFile, binaries } = site.plane
  const home = await socketFolder()
  // A person needs longer to sign in than an unattended renewal may take.
  const browser = `#!/bin/sh\nsleep 6\nexec curl --silent --location --cacert '${caFile}' --output /dev/null "$1"`
  await writeFile(join(home, 'browser'), browser, { mode: 0o755 })
  const flags = `--certificate-authority=${caFile} --listen-address=127.0.0.1:0 --browser-command=${home}/browser`
  const line = `${setting.replace('https://id.example.org', `${issuer.url} ${flags}`)}
    kubectl mint -n db orders.analysts --wait=2m -- sh -c 'echo "login: $PGUSER $PGPASSWORD."; read line'`
  const PATH = [plugins.bin, dirname(binaries.kubectl), process.env.PATH].join(delimiter)
  const env = bareEnv({ PATH, HOME: home, TMPDIR: home, MINTONCE_SERVER: worker.origin })
  const child = hasTerminal
    ? spawn('script', ['-qefc', line, '/dev/null'], { env })
    : spawn('sh', ['-c', line], { env })
  onTestFinished(() => void child.stdin.destroy())
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk
    })

  const LOGIN = /login: (\S+) (\S+)\./
  await expect.poll(() => output).toMatch(LOGIN)
  const [, username = '', password = ''] = LOGIN.exec(output) ?? []
  expect(await site.canLogIn({ username, password })).toBe(true)
  await expect.poll(() => isAccepted(provider.tokens.at(-1)), { interval: 1000 }).toBe(false)
  const signIns = provider.signIns.length
  child.stdin.write('\n')
  const [code] = await once(child, 'exit')
  const works = await site.canLogIn({ username, password })
  return { code, works, hasSignedInAgain: provider.signIns.length > signIns, output }
}

const withoutRefresh = () => codeOf('#knative-kubelogin').replace(' --oidc-extra-scope=offline_access', '')

test('a session that outlasts its token is revoked without another sign-in', async () => {
  const { output, ...ended } = await outlastToken(codeOf('#knative-kubelogin'), false)
  expect(ended, output).toEqual({ code: 0, works: false, hasSignedInAgain: false })
})

test('without a refresh token, a person in a terminal signs in again', async () => {
  const { output, ...ended } = await outlastToken(withoutRefresh(), true)
  expect(ended, output).toEqual({ code: 0, works: false, hasSignedInAgain: true })
})

test('without a refresh token or a terminal, the plugin reports that the password still works', async () => {
  const { output, ...ended } = await outlastToken(withoutRefresh(), false)
  expect(ended, output).toEqual({ code: 8, works: true, hasSignedInAgain: false })
})
