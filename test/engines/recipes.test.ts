/** The examples for NATS, Prometheus and SeaweedFS, from the manifest to a login. */
import { hash } from 'node:crypto'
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

interface Credentials {
  readonly user: string
  readonly pass: string
}

interface Server extends Host {
  /** Returns false if the server refuses, and throws on other errors. */
  readonly login: (credentials?: Credentials) => Promise<boolean>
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

interface S3Server extends Server {
  /** Returns the response body. The request is anonymous without a key. */
  readonly request: (
    key: Credentials | undefined,
    method: string,
    path: string,
    body?: string,
  ) => Promise<string>
}

async function seaweedfs(): Promise<S3Server> {
  const { curl } = await installEngines()
  const programs = [await fromCondaForge('seaweedfs=4.18'), await fromCondaForge('socat=1.8.0.0')]
  const others = ['master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`])
  const flags = [...others, 's3.port.grpc']
  const [published, s3, ...unprotected] = await freePorts(2 + flags.length)
  const ports = flags.map((flag, index) => `-${flag}=${unprotected[index]}`).join(' ')
  // Its Unix sockets are always in /tmp, named after their ports.
  const sockets = new RegExp(`^seaweedfs-.*-(${[s3, ...unprotected].join('|')})\\.sock$`)
  const request: S3Server['request'] = (key, method, path, body) =>
    succeed(curl, [
      ...['-sS', '--noproxy', '*', '-X', method, `http://127.0.0.1:${published}${path}`],
      ...(key ? ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${key.user}:${key.pass}`] : []),
      ...['-H', `X-Amz-Content-Sha256: ${hash('sha256', body ?? '')}`],
      ...(body ? ['-H', 'Content-Type: text/plain', '--data-raw', body] : []),
    ])
  return {
    programs,
    request,
    unprotected,
    readdress: (text) =>
      text
        .replace(/\b833[34]\b/, (port) => `${port === '8333' ? published : s3}`)
        .replace('bind=0.0.0.0', 'bind=127.0.0.1')
        .replace('-volume.max=0', '-volume.max=50') // 0 depends on the free disk space
        .replace('weed server', `weed server -master.telemetry=false ${ports}`),
    async login(credentials) {
      const xml = await request(credentials, 'GET', '/')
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

test.concurrent('seaweedfs: a bucket key can use only its own bucket', { timeout: 600_000 }, async ({
  expect,
  onTestFinished,
}) => {
  const { request, login, clean, ...host } = await seaweedfs()
  const documents = parseAllDocuments(await readFile('examples/any-cluster/seaweedfs-bucket.yaml', 'utf8'))
  const [adminSecret, uploaderSecret, manifest] = documents.map((document) => document.toJS())
  const tenant = await createTenant(backend)
  const pod = await createPod(manifest, undefined, host)
  onTestFinished(async () => {
    await pod.stop()
    await clean?.()
  })
  const sync = async () => pod.sync(await tenant.secret('media.admin'), await tenant.secret('media.uploader'))
  const createKey = async (user: string, secret: object): Promise<Credentials> => {
    await tenant.admin.create(`/api/v1/namespaces/${tenant.namespace}/secrets`, secret)
    return { user, pass: (await tenant.mint(`media.${user}`)).body.status.password }
  }
  const admin = await createKey('admin', adminSecret)
  const uploader = await createKey('uploader', uploaderSecret)
  await sync()
  await expect.poll(() => login(admin), PATIENTLY).toBe(true)

  // The name of the other bucket starts with that of the allowed one.
  for (const bucket of ['/uploads', '/uploads-private']) expect(await request(admin, 'PUT', bucket)).toBe('')
  expect(await request(admin, 'PUT', '/uploads-private/a/note', 'private')).toBe('')
  expect(await request(uploader, 'PUT', '/uploads/a/note', 'hello')).toBe('')
  expect(await request(uploader, 'GET', '/uploads/a/note')).toBe('hello')
  expect(await request(uploader, 'GET', '/uploads')).toContain('<Key>a/note</Key>')
  expect(await request(uploader, 'GET', '/')).not.toContain('uploads-private')

  // Clients upload large objects in parts.
  const started = await request(uploader, 'POST', '/uploads/large?uploads=')
  const upload = `uploadId=${/<UploadId>(.+?)</.exec(started)?.[1]}`
  expect(await request(uploader, 'PUT', `/uploads/large?partNumber=1&${upload}`, 'part')).toBe('')
  const part = `<Part><PartNumber>1</PartNumber><ETag>${hash('md5', 'part')}</ETag></Part>`
  await request(
    uploader,
    'POST',
    `/uploads/large?${upload}`,
    `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`,
  )
  expect(await request(uploader, 'GET', '/uploads/large')).toBe('part')

  const DENIED = '<Code>AccessDenied</Code>'
  for (const [key, bucket] of [
    [uploader, '/uploads-private'],
    [undefined, '/uploads'],
  ] as const) {
    expect(await request(key, 'GET', bucket), `list ${bucket}`).toContain(DENIED)
    for (const method of ['GET', 'PUT', 'DELETE'])
      expect(await request(key, method, `${bucket}/a/note`), `${method} in ${bucket}`).toContain(DENIED)
  }
  const everyoneReads = {
    Effect: 'Allow',
    Principal: '*',
    Action: 's3:GetObject',
    Resource: 'arn:aws:s3:::uploads/*',
  }
  const policy = JSON.stringify({ Version: '2012-10-17', Statement: [everyoneReads] })
  expect(await request(uploader, 'PUT', '/uploads?policy=', policy), 'publish its bucket').toContain(DENIED)
  expect(await request(uploader, 'PUT', '/another'), 'create a bucket').toContain(DENIED)
  expect(await request(uploader, 'DELETE', '/uploads'), 'delete its bucket').toContain(DENIED)
  expect(await request(uploader, 'DELETE', '/uploads/a/note')).toBe('')

  const batch = '<Delete><Object><Key>large</Key></Object></Delete>'
  expect(await request(uploader, 'POST', '/uploads?delete=', batch), 'the documented limitation').toContain(
    DENIED,
  )

  await tenant.revoke('media.uploader')
  await sync()
  await expect.poll(() => login(uploader), PATIENTLY).toBe(false)
  expect(await login(admin), 'the other key').toBe(true)
})
