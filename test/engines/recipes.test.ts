/** The examples for NATS, Prometheus and SeaweedFS, from the manifest to a login. */
import { once } from 'node:events'
import { readdir, readFile, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, test, vi } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { Backend } from '../contract/backend.ts'
import { createTenant } from '../contract/tenant.ts'
import { inProcess } from '../support/backends/in-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { succeed } from '../support/processes/command.ts'
import { freePorts } from '../support/processes/ports.ts'
import { fromCondaForge } from '../support/tools/conda.ts'
import { installEngines } from '../support/tools/debian.ts'
import { createPod, type Host } from './pod-as-processes.ts'

interface Server extends Host {
  /** Returns false if the server refuses, and throws on other errors. */
  readonly login: (credentials?: { user: string; pass: string }) => Promise<boolean>
  /** Ports that need no password. */
  readonly unprotected?: readonly number[]
  readonly clean?: () => Promise<unknown>
}

const PATIENTLY = { timeout: 120_000, interval: 250 }

async function nats(): Promise<Server> {
  const { natsServer } = await installEngines()
  const [port = 0] = await freePorts(1)
  return {
    programs: [dirname(natsServer)],
    readdress: (text) => text.replace('0.0.0.0:4222', `127.0.0.1:${port}`),
    async login(credentials) {
      const socket = connect(port, '127.0.0.1')
      try {
        for await (const line of createInterface({ input: socket })) {
          if (line.startsWith('INFO '))
            socket.write(`CONNECT ${JSON.stringify({ ...credentials })}\r\nPING\r\n`)
          if (line === 'PONG') return true
          if (line === "-ERR 'Authorization Violation'") return false
        }
        throw new Error('nats-server hung up')
      } finally {
        socket.destroy()
      }
    },
  }
}

async function prometheus(): Promise<Server> {
  const programs = [await fromCondaForge('prometheus=2.34.0')]
  const [port] = await freePorts(1)
  return {
    programs,
    readdress: (text) => text.replace('0.0.0.0:9090', `127.0.0.1:${port}`),
    async login(credentials) {
      const headers = credentials && {
        Authorization: `Basic ${btoa(`${credentials.user}:${credentials.pass}`)}`,
      }
      const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=1`, {
        headers: headers ?? {},
      })
      const text = await response.text()
      if (response.status === 401) return false
      if (text.includes('"status":"success"')) return true
      throw new Error(`${response.status} ${text}`)
    },
  }
}

async function seaweedfs(): Promise<Server> {
  const { curl } = await installEngines()
  const programs = [await fromCondaForge('seaweedfs=4.18'), await fromCondaForge('socat=1.8.0.0')]
  const others = ['master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`])
  const flags = [...others, 's3.port.grpc']
  const [published, s3, ...unprotected] = await freePorts(2 + flags.length)
  const ports = flags.map((flag, index) => `-${flag}=${unprotected[index]}`).join(' ')
  // Its Unix sockets are always in /tmp, named after their ports.
  const sockets = new RegExp(`^seaweedfs-.*-(${[s3, ...unprotected].join('|')})\\.sock$`)
  return {
    programs,
    unprotected,
    readdress: (text) =>
      text
        .replace(/\b833[34]\b/, (port) => `${port === '8333' ? published : s3}`)
        .replace('bind=0.0.0.0', 'bind=127.0.0.1')
        .replace('weed server', `weed server -master.telemetry=false ${ports}`),
    async login(credentials) {
      const signed = credentials
        ? ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${credentials.user}:${credentials.pass}`]
        : []
      const xml = await succeed(curl, ['-sS', '--noproxy', '*', ...signed, `http://127.0.0.1:${published}/`])
      if (xml.includes(`<Code>${credentials ? 'SignatureDoesNotMatch' : 'AccessDenied'}</Code>`)) return false
      if (xml.includes('<ListAllMyBucketsResult')) return true
      throw new Error(xml)
    },
    async clean() {
      for (const name of await readdir('/tmp')) if (sockets.test(name)) await rm(join('/tmp', name))
    },
  }
}

/** A server that listens on every address also answers at this second loopback address. */
async function reachFromOutside(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.2')
  await once(socket, 'connect').finally(() => socket.destroy())
}

let backend: Backend
const servers = new Map<string, Server>()

beforeAll(async () => {
  backend = await inProcess(await startSandboxApiServer())
  // One at a time, because installers take locks.
  for (const prepare of [nats, prometheus, seaweedfs]) servers.set(prepare.name, await prepare())
})

afterAll(() => backend?.stop())

test.concurrent.for(['nats', 'prometheus', 'seaweedfs'])(
  '%s: only the last minted password logs in, and none after a revocation',
  { timeout: 600_000 },
  async (example, { expect, onTestFinished }) => {
    const { login, unprotected = [], clean, ...host } = servers.get(example) as Server
    const documents = parseAllDocuments(await readFile(`examples/any-cluster/${example}.yaml`, 'utf8'))
    const manifest = (kind: string) => documents.find((document) => document.get('kind') === kind)?.toJS()
    const tenant = await createTenant(backend)
    const secret = await tenant.admin.create(
      `/api/v1/namespaces/${tenant.namespace}/secrets`,
      manifest('Secret'),
    )
    const account = secret.metadata.name.replace(/\.account$/, '')
    const user = secret.metadata.annotations['credentials.cozystack.io/username']
    const pod = await createPod(manifest('Pod'), manifest('ConfigMap'), host)
    onTestFinished(async () => {
      await pod.stop()
      await clean?.()
    })

    const sync = async () => pod.sync(await tenant.secret(account))
    const mint = async (): Promise<string> => {
      const { status, body, text } = await tenant.mint(account)
      expect(status, text).toBe(201)
      await sync()
      return body.status.password
    }
    // Retries after an error, but never after an answer.
    const logsIn = (pass?: string) =>
      vi.waitFor(() => login(pass === undefined ? undefined : { user, pass }), PATIENTLY)
    const eventually = (pass: string, expected: boolean) =>
      expect
        .poll(() => login({ user, pass }), PATIENTLY)
        .toBe(expected)
        .catch(async (cause: unknown) => {
          throw new Error(`the pod's logs:\n${await pod.logs()}`, { cause })
        })

    await expect(sync(), 'before the first mint').rejects.toThrow('the Secret has no key')

    const first = await mint()
    await eventually(first, true)
    expect([await logsIn(), await logsIn('')], 'without a password').toEqual([false, false])
    for (const port of unprotected) await expect(reachFromOutside(port)).rejects.toThrow('ECONNREFUSED')

    const second = await mint()
    await eventually(second, true)
    expect(await logsIn(first), 'the old password').toBe(false)

    const revoked = await tenant.revoke(account)
    expect(revoked.status, revoked.text).toBeLessThan(300)
    await sync()
    await eventually(second, false)
    expect([await logsIn(first), await logsIn(), await logsIn('')], 'after a revoke').toEqual([
      false,
      false,
      false,
    ])
  },
)
