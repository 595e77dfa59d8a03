import { X509Certificate } from 'node:crypto'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createVariableReader } from '../../../../src/config/reader.ts'
import { readFrontProxyPins } from '../../../../src/config/tls.ts'
import { toSentence } from '../../../../src/core/finding.ts'
import { fail, ok, type Result } from '../../../../src/core/result.ts'
import {
  createRequestHeaderReader,
  parseRequestHeader as parse,
} from '../../../../src/node/request-header.ts'
import { createAuthority } from '../../../support/certificates.ts'

/** Parses the data, and gives each problem as the sentence that the mint service prints. */
function parseWithPins(...args: Parameters<typeof parse>) {
  const parsed = parse(...args)
  return parsed.ok ? parsed : { ...parsed, problems: parsed.problems.map(toSentence) }
}

const NO_PINS = { fingerprints: [], names: [] }
const parseRequestHeader = (data: unknown) => parseWithPins(data, NO_PINS)

const [authority = '', other = ''] = rootCertificates.map((pem) => String(new X509Certificate(pem)))

/** As a cluster of kubeadm publishes it. */
const published = (more: Readonly<Record<string, unknown>> = {}) => ({
  'client-ca-file': other,
  'requestheader-allowed-names': '["front-proxy-client"]',
  'requestheader-client-ca-file': authority,
  'requestheader-extra-headers-prefix': '["X-Remote-Extra-"]',
  'requestheader-group-headers': '["X-Remote-Group"]',
  'requestheader-uid-headers': '["X-Remote-Uid"]',
  'requestheader-username-headers': '["X-Remote-User"]',
  ...more,
})

describe('the front proxy configuration that kube-apiserver publishes', () => {
  test('is parsed, with lowercase header names', () => {
    expect(parseRequestHeader(published())).toEqual({
      ok: true,
      config: {
        authority,
        userAuthority: other,
        allowedNames: ['front-proxy-client'],
        usernameHeaders: ['x-remote-user'],
        uidHeaders: ['x-remote-uid'],
        groupHeaders: ['x-remote-group'],
        extraHeaderPrefixes: ['x-remote-extra-'],
      },
    })
  })

  test('has no headers for uids before Kubernetes 1.33', () => {
    const parsed = parseRequestHeader(published({ 'requestheader-uid-headers': undefined }))
    expect(parsed).toMatchObject({ ok: true, config: { uidHeaders: [] } })
  })

  test('may hold both the old and the new CA', () => {
    const both = `${authority}${other}`
    const parsed = parseRequestHeader(
      published({ 'client-ca-file': '', 'requestheader-client-ca-file': both }),
    )
    expect(parsed).toMatchObject({ ok: true, config: { authority: both } })
  })

  test.each([
    ['allowed-names', '[]', 'is empty'],
    ['allowed-names', undefined, 'is empty'],
    ['allowed-names', '[""]', 'must be a JSON list of strings'],
    ['allowed-names', 'front-proxy-client', 'must be a JSON list of strings'],
    ['allowed-names', '["a", 7]', 'must be a JSON list of strings'],
    ['client-ca-file', '', 'is empty'],
    ['client-ca-file', 'x', 'must be certificates in PEM'],
    ['username-headers', '[]', 'is empty'],
    ['group-headers', '["X Remote"]', 'must be names of HTTP headers'],
  ])('is rejected when requestheader-%s is %j', (key, value, problem) => {
    const problems = expect.arrayContaining([expect.stringContaining(`${key}: ${problem}`)])
    expect(parseRequestHeader(published({ [`requestheader-${key}`]: value }))).toEqual({
      ok: false,
      problems,
    })
  })

  test('is rejected when the same CA signs user certificates, even within a bundle', () => {
    for (const clients of [authority, `${other}\n${authority.replaceAll('\n', '\r\n')}`]) {
      const parsed = parseRequestHeader(published({ 'client-ca-file': clients }))
      expect(parsed).toEqual({ ok: false, problems: [expect.stringMatching(/is also in client-ca-file/)] })
    }
  })

  test.each([undefined, null, [], 'text', {}])('is rejected when the ConfigMap holds %j', (data) => {
    expect(parseRequestHeader(data)).toMatchObject({ ok: false })
  })
})

describe('pins only narrow what the cluster trusts', () => {
  let folder: string
  const pem: Record<string, string> = {}
  const pin = (name: string) => new X509Certificate(pem[name] ?? '').fingerprint256
  const bundle = (names: string) =>
    names
      .split(' ')
      .map((name) => pem[name])
      .join('')
  const parse = (proxy: string, users: string, env: Record<string, string>) =>
    parseWithPins(
      published({ 'requestheader-client-ca-file': bundle(proxy), 'client-ca-file': bundle(users) }),
      readFrontProxyPins(createVariableReader(env)),
    )

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'mintonce-pins.'))
    const root = await createAuthority(folder, 'root')
    const middle = await createAuthority(folder, 'middle', root)
    for (const name of ['proxy', 'users']) await createAuthority(folder, name, middle)
    for (const name of ['root', 'middle', 'proxy', 'users'])
      pem[name] = await readFile(join(folder, `${name}.crt`), 'utf8')
  })
  afterAll(() => rm(folder, { recursive: true }))

  test('a fingerprint, as openssl prints it, picks one CA from the bundle', () => {
    const parsed = parse('proxy middle root', 'users middle root', {
      MINTONCE_FRONT_PROXY_CA_SHA256: pin('proxy'),
    })
    expect(parsed).toMatchObject({ ok: true, config: { authority: pem.proxy } })
  })

  test.each([
    ['root', 'users middle root', 'is also in client-ca-file'],
    ['middle', 'users', 'has signed a CA there'],
    ['root', 'users', 'has signed a CA there'],
    ['users', 'users', 'has none of the certificates'],
  ])('%s cannot be pinned while users have %s', (pinned, users, problem) => {
    const parsed = parse('proxy middle root', users, { MINTONCE_FRONT_PROXY_CA_SHA256: pin(pinned) })
    expect(parsed).toEqual({
      ok: false,
      problems: [expect.stringMatching(`${problem}.*to trust only "CN=mintonce test proxy", set`)],
    })
  })

  test("an intermediate that has signed the users' CA is rejected, and no pin is offered", () => {
    expect(parse('middle', 'users', {})).toEqual({
      ok: false,
      problems: [expect.stringContaining('a separate CA')],
    })
  })

  test('names that the cluster does not allow are still rejected', () => {
    const named = (names: string) => parse('proxy', 'users', { MINTONCE_FRONT_PROXY_NAMES: names })
    expect(named('other,front-proxy-client')).toMatchObject({
      config: { allowedNames: ['front-proxy-client'] },
    })
    expect(named('other')).toEqual({
      ok: false,
      problems: [expect.stringContaining('has none of the names')],
    })
  })
})

describe('the reader', () => {
  function readerOf(answers: readonly Result<Readonly<Record<string, unknown>> | undefined>[]) {
    const logged: string[] = []
    const asked: (readonly string[])[] = []
    const left = [...answers]
    const reader = createRequestHeaderReader({
      kube: {
        getConfigMap: async (namespace, name) => {
          asked.push([namespace, name])
          return left.shift() ?? fail({ reason: 'kube_timeout', call: 'get ConfigMap' })
        },
      },
      pins: NO_PINS,
      log: (level, event) => logged.push(`${level} ${event}`),
    })
    return { reader, logged, asked }
  }

  test('has no configuration until it has read the ConfigMap', async () => {
    const { reader, asked } = readerOf([ok(published())])
    expect(reader.current()).toBeUndefined()
    expect(await reader.read()).toEqual([])
    expect(reader.current()).toMatchObject({ authority })
    expect(asked).toEqual([['kube-system', 'extension-apiserver-authentication']])
  })

  test('applies a change, and logs it once', async () => {
    const { reader, logged } = readerOf([
      ok(published()),
      ok(published()),
      ok(published({ 'client-ca-file': '', 'requestheader-client-ca-file': other })),
    ])
    for (let i = 0; i < 3; i++) await reader.read()
    expect(reader.current()?.authority).toBe(other)
    expect(logged).toEqual(['info request_header_read', 'info request_header_read'])
  })

  test('keeps its configuration while the API server is unavailable', async () => {
    const { reader, logged } = readerOf([ok(published())])
    await reader.read()
    expect(await reader.read()).toEqual([])
    expect(reader.current()?.authority).toBe(authority)
    expect(logged).toEqual(['info request_header_read', 'warn request_header_unread'])
  })

  test.each([
    ['gone', undefined],
    ['unsafe', { 'requestheader-allowed-names': '[]' }],
  ])('trusts no proxy while the ConfigMap is %s', async (_what, more) => {
    const bad = more === undefined ? undefined : published(more)
    const { reader, logged } = readerOf([ok(published()), ok(bad), ok(published())])
    await reader.read()
    expect(await reader.read()).not.toEqual([])
    expect(reader.current()).toBeUndefined()
    expect(logged).toContain('error request_header_refused')
    await reader.read()
    expect(reader.current()?.authority).toBe(authority)
  })
})
