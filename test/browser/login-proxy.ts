/** The real oauth2-proxy with the flags of examples/page, and an issuer at which anyone can sign in. */
import { once } from 'node:events'
import { copyFile, mkdir, readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { exportJWK, generateKeyPair } from 'jose'
import Provider from 'oidc-provider'
import { parse } from 'yaml'
import type { ControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects } from '../support/pages/page.ts'
import { freePorts } from '../support/processes/ports.ts'
import { startProgram } from '../support/processes/program.ts'
import { goTools } from '../support/tools/go.ts'

const CLIENT_SECRET = 'secret-of-the-test-client'
const FORM = '<form method="post"><input name="email" aria-label="Email"><button>Sign in</button></form>'

const containerOf = async (file: string): Promise<Anything> =>
  (await readObjects(`examples/page/${file}`))[0].spec.template.spec.containers[0]

export type Issuer = Awaited<ReturnType<typeof startIssuer>>

export async function startIssuer(plane: ControlPlane) {
  const [port = 0, proxyPort = 0] = await freePorts(2)
  const [url, proxyOrigin] = [`https://127.0.0.1:${port}`, `https://127.0.0.1:${proxyPort}`]
  const pair = await plane.serverCertificateFor(['127.0.0.1'])
  const { privateKey } = await generateKeyPair('RS256', { extractable: true })
  /** Tests may change it. */
  const lifetime = { seconds: 3600 }
  /** The groups of each email address. Tests may add to it. */
  const groups = new Map<string, readonly string[]>()
  const provider = new Provider(url, {
    clients: [
      {
        client_id: 'mintonce-page',
        client_secret: CLIENT_SECRET,
        redirect_uris: [`${proxyOrigin}/oauth2/callback`],
      },
    ],
    jwks: { keys: [await exportJWK(privateKey)] },
    cookies: { keys: ['key-of-the-test-issuer'] },
    claims: { email: ['email', 'email_verified'], profile: ['groups'] },
    conformIdTokenClaims: false,
    features: { devInteractions: { enabled: false } },
    ttl: {
      IdToken: () => lifetime.seconds,
      AccessToken: 3600,
      Interaction: 3600,
      Session: 3600,
      Grant: 3600,
    },
    findAccount: (_, email) => ({
      accountId: email,
      claims: () => ({ sub: email, email, email_verified: true, groups: groups.get(email) ?? [] }),
    }),
  })

  async function signIn(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method === 'GET')
      return void response.writeHead(200, { 'Content-Type': 'text/html' }).end(FORM)
    const accountId = new URLSearchParams(await text(request)).get('email') ?? ''
    const grant = new provider.Grant({ accountId, clientId: 'mintonce-page' })
    grant.addOIDCScope('openid email profile')
    await provider.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    })
  }
  const serveProtocol = provider.callback()
  const server = createServer(
    { cert: await readFile(pair.certFile), key: await readFile(pair.keyFile) },
    (request, response) =>
      request.url?.startsWith('/interaction/') ? signIn(request, response) : serveProtocol(request, response),
  )
  await once(server.listen(port, '127.0.0.1'), 'listening')

  // The function's settings in the example, with this issuer and its CA, and with the manual's claims for teams.
  const { env } = await containerOf('function.patch.yaml')
  const ours = `url: ${url}\n      certificateAuthority: ${JSON.stringify(plane.ca)}`
  const claims = JSON.stringify(parse(await codeOf('#page-groups-claim')).claimMappings)
  const settings = env.map(({ name, value }: Anything) => [
    name,
    value
      .replace('url: https://id.example.org', ours)
      .replace(/claimMappings:.*/s, `claimMappings: ${claims}`),
  ])
  return {
    url,
    proxyOrigin,
    pair,
    lifetime,
    groups,
    functionSettings: Object.fromEntries(settings),
    stop() {
      server.closeAllConnections()
      server.close()
    },
  }
}

/** Only the addresses differ from the example. The proxy ends TLS itself, in place of an Ingress. */
export async function startLoginProxy(plane: ControlPlane, issuer: Issuer, functionPort: number) {
  const { args } = await containerOf('proxy.yaml')
  const flags: string[] = args.map((flag: string) =>
    flag
      .replace('https://id.example.org', issuer.url)
      .replace('https://passwords.example.org', issuer.proxyOrigin)
      .replace('mintonce-apiserver.mintonce.svc', `localhost:${functionPort}`)
      .replace('--http-address=0.0.0.0:4180', '--http-address=127.0.0.1:0'),
  )
  const tls = [
    `--https-address=${new URL(issuer.proxyOrigin).host}`,
    `--tls-cert-file=${issuer.pair.certFile}`,
    `--tls-key-file=${issuer.pair.keyFile}`,
  ]
  const trusted = join(plane.folder, 'trusted')
  await mkdir(trusted)
  await copyFile(plane.caFile, join(trusted, 'ca.crt'))
  return startProgram([join(await goTools('oauth2-proxy'), 'oauth2-proxy'), ...flags, ...tls], {
    ready: /Cookie settings/,
    env: {
      OAUTH2_PROXY_CLIENT_SECRET: CLIENT_SECRET,
      OAUTH2_PROXY_COOKIE_SECRET: 'c'.repeat(32),
      SSL_CERT_DIR: trusted,
    },
  })
}
