/** The worker in workerd, with the variables and the trigger of deploy/cloudflare, and stand-ins for Cloudflare's bindings. */
import type { IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { buffer } from 'node:stream/consumers'
import { Miniflare } from 'miniflare'
import { bundleWorker, RUNTIME } from '../../dev/bundle-worker.ts'
import { fireCron } from '../../dev/cron.ts'
import { bindingTo } from '../../dev/kube-binding.ts'
import { ISOLATED, workerConfig } from '../../dev/worker-config.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { readText } from '../support/pages/page.ts'

const SHIPPED = await readText('deploy/cloudflare/wrangler.toml')
const CRON = /crons = \["(.+?)"/.exec(SHIPPED)?.[1] ?? ''
const VARIABLES = Object.fromEntries(
  [...SHIPPED.matchAll(/^(MINTONCE_\w+) = "(.*)"$/gm)].map(([, name, value]) => [name, value]),
)
export const AUDIENCE = /^oidc_tokens = .*binding = "KUBE_TOKEN", audience = "(.+?)"/m.exec(SHIPPED)?.[1]

/** Has the interface of an `oidc_tokens` binding. */
const TOKEN_BINDING = `import { WorkerEntrypoint } from 'cloudflare:workers'
export default class extends WorkerEntrypoint {
  async getToken() {
    return (await this.env.ISSUER.fetch('http://issuer/')).text()
  }
}`

/** Connects to a fixed address. The URL of a request provides only the scheme, the Host header and the name for TLS. */
export const vpcService =
  (address: string, ca: string): Fetch =>
  async (request) => {
    const { protocol, hostname, pathname, search } = new URL(request.url)
    if (protocol !== 'https:') throw new Error('the service has only an HTTPS port')
    const body = Buffer.from(await request.arrayBuffer())
    const headers = { ...Object.fromEntries(request.headers), host: hostname }
    const options = { method: request.method, headers, ca, servername: hostname, agent: false }
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      httpsRequest(new URL(pathname + search, address), options, resolve)
        .once('error', reject)
        .end(body)
    })
    return new Response(new Uint8Array(await buffer(answer)), {
      status: answer.statusCode ?? 0,
      headers: { 'content-type': answer.headers['content-type'] ?? '', date: answer.headers.date ?? '' },
    })
  }

export interface HostedWorker {
  readonly origin: string
  readonly logged: () => string
  /** Fires the shipped trigger and returns its outcome: `ok` or `exception`. */
  readonly cron: () => Promise<string>
  readonly stop: () => Promise<void>
}

/** `token` is either the secret `KUBE_TOKEN`, or signs the tokens of a binding. */
export async function startHostedWorker(
  kube: Fetch,
  token: string | (() => Promise<string>),
): Promise<HostedWorker> {
  const isSecret = typeof token === 'string'
  const mintService = workerConfig({
    name: 'mintonce',
    script: await bundleWorker(),
    compatibilityFlags: RUNTIME.compatibilityFlags,
    variables: { ...VARIABLES, ...(isSecret && { KUBE_TOKEN: token }) },
    services: {
      KUBE: { type: 'fetcher', handler: bindingTo(kube) },
      ...(!isSecret && { KUBE_TOKEN: { type: 'worker', worker: 'tokens' } }),
    },
  })
  const issue = bindingTo(async () => new Response(isSecret ? null : await token()))
  const tokens = workerConfig({
    name: 'tokens',
    script: TOKEN_BINDING,
    services: { ISSUER: { type: 'fetcher', handler: issue } },
  })
  let output = ''
  const workers = new Miniflare({
    workers: [{ config: mintService }, { config: tokens }],
    ...ISOLATED,
    handleStructuredLogs: ({ message }) => {
      output += `${message}\n`
    },
  })
  return {
    origin: (await workers.ready).origin,
    logged: () => output,
    cron: () => fireCron(workers, CRON),
    stop: () => workers.dispose(),
  }
}
