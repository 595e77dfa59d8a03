import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { readConfig } from '../../../src/config/config.ts'
import * as reader from '../../../src/config/reader.ts'
import { codeOf } from '../../support/pages/code.ts'
import { codesIn, keysOf, readPage, readText, rowsOf } from '../../support/pages/page.ts'
import { answersTo, serveCommand } from '../../support/processes/cli.ts'
import { kubeTable, table } from '../../support/samples/status-rows.ts'
import { QUICK_START_ITEMS } from '../quick-start.ts'

describe('docs/reference/api.md', () => {
  test('the example requests behave as documented', async () => {
    const { origin, stop } = await serveCommand([])
    onTestFinished(async () => void (await stop()))
    const script = codeOf('#api-examples').replace('http://127.0.0.1:8080', origin)
    const answers = await answersTo(script)
    expect(answers).toMatchObject([
      { status: { username: 'web', password: expect.stringMatching(/^[A-Za-z0-9]{32}$/) } },
      { kind: 'CredentialList', items: QUICK_START_ITEMS },
      { kind: 'CredentialRequest', status: { username: 'web' } },
      { kind: 'Status', code: 409 },
      { kind: 'CredentialRequest', status: { username: 'web' } },
    ])
    for (const answer of answers.slice(1))
      expect(JSON.stringify(answer)).not.toContain(answers[0].status.password)
  })
})

const TLS = { MINTONCE_TLS_CERT_FILE: '/tls.crt', MINTONCE_TLS_KEY_FILE: '/tls.key' }
const SELF_SIGNED = { ...TLS, MINTONCE_TLS_CA_SECRET: 'a/b', MINTONCE_TLS_DNS_NAMES: 'c' }

/** The other variables that a setting needs. */
const REQUIRES = new Map<string, object>([
  ['MINTONCE_KEY_SET_URLS', { MINTONCE_AUTHENTICATION_CONFIG_FILE: '/authentication.yaml' }],
  ['MINTONCE_TLS_CERT_FILE', { MINTONCE_TLS_KEY_FILE: '/tls.key' }],
  ['MINTONCE_TLS_KEY_FILE', { MINTONCE_TLS_CERT_FILE: '/tls.crt' }],
  ['MINTONCE_EVENTS_AUDIENCE', { MINTONCE_EVENTS_SENDERS: 'system:serviceaccount:a:b' }],
  ['MINTONCE_EVENTS_SENDERS', { MINTONCE_EVENTS_AUDIENCE: 'mintonce-events' }],
  ['MINTONCE_TLS_CA_SECRET', SELF_SIGNED],
  ['MINTONCE_TLS_DNS_NAMES', SELF_SIGNED],
  ['MINTONCE_TLS_LIFETIME_SECONDS', SELF_SIGNED],
  ['MINTONCE_FRONT_PROXY', TLS],
  ['MINTONCE_ADMISSION_PORT', TLS],
  ['MINTONCE_ADMISSION_CLIENT_CA_FILE', { ...TLS, MINTONCE_ADMISSION_PORT: '9443' }],
  ['MINTONCE_TRUST_ANCHOR_LABELS', { MINTONCE_TRUST_ANCHORS: 'on' }],
  ['MINTONCE_TRUST_ANCHOR_NAMES', { MINTONCE_TRUST_ANCHORS: 'on' }],
])

describe('the table of settings', async () => {
  const rows = rowsOf(await readPage('docs/reference/configuration.md'), /^`MINTONCE_/).map(
    ([name, meaning, value, example]) => ({
      name: codesIn(name)[0] ?? '',
      meaning,
      fallback: codesIn(value)[0],
      example: codesIn(example)[0] ?? '',
    }),
  )
  const authentication = codeOf('#settings-authentication')
  const host = { readText: async () => authentication, parseYaml: async (yaml: string) => parse(yaml) }

  test('lists exactly the variables that the mint service reads', async () => {
    const read = new Set<string | symbol>()
    const create = reader.createVariableReader
    const spy = vi
      .spyOn(reader, 'createVariableReader')
      .mockImplementation((env) =>
        create(new Proxy(env, { get: (_, name) => read.add(name) && Reflect.get(env, name) })),
      )
    onTestFinished(() => spy.mockRestore())
    for (const { name, example } of rows) await readConfig({ ...REQUIRES.get(name), [name]: example }, host)
    expect(rows.map(({ name }) => name).toSorted()).toEqual([...read].toSorted())
  })

  test('has no variable for which an empty value differs from an unset one', async () => {
    expect(await readConfig(Object.fromEntries(rows.map(({ name }) => [name, ''])))).toEqual(
      await readConfig({}),
    )
  })

  test('lists the actual defaults', async () => {
    const defaults = rows.flatMap(({ name, fallback }) => (fallback === undefined ? [] : [[name, fallback]]))
    expect(defaults.length).toBeGreaterThan(8)
    const unset = await readConfig({})
    // One at a time: a wrong one must not hide behind another.
    for (const [name = '', fallback] of defaults) {
      expect([name, await readConfig({ [name]: fallback })]).toEqual([name, unset])
    }
  })

  test('has a valid example for each variable that changes the configuration', async () => {
    for (const { name, example } of rows) {
      const others = REQUIRES.get(name) ?? {}
      // Half of a pair is refused.
      const without = await readConfig({ ...others, [name]: '' }, host).catch(() => undefined)
      const given = await readConfig({ ...others, [name]: example }, host)
      // An inline configuration without issuers is the one example that changes nothing.
      if (name !== 'MINTONCE_AUTHENTICATION_CONFIG') expect(given, name).not.toEqual(without)
    }
  })

  test('lists the actual limits', async () => {
    const limited = rows.flatMap(({ name, meaning = '' }) => {
      const [, min, max] = /\b(\d+)\b[^\d.`]+\b(\d+)\b/.exec(meaning) ?? []
      return min === undefined || max === undefined ? [] : [{ name, min: Number(min), max: Number(max) }]
    })
    expect(limited).toHaveLength(8)
    for (const { name, min, max } of limited) {
      // The two that must agree with each other are given room.
      const room = { MINTONCE_DEADLINE_SECONDS: '50', MINTONCE_KUBE_TIMEOUT_SECONDS: '1' }
      const read = (value: number) => readConfig({ ...room, [name]: String(value) })
      for (const value of [min, max]) await expect(read(value), name).resolves.toBeDefined()
      for (const value of [min - 1, max + 1]) await expect(read(value), name).rejects.toThrow(name)
    }
  })

  test('the example authentication configuration is valid', async () => {
    const { issuers } = await readConfig({ MINTONCE_AUTHENTICATION_CONFIG_FILE: 'x' }, host)
    expect(issuers).toMatchObject([{ url: 'https://id.example.org', audiences: ['mintonce'] }])
  })
})

test('the table of errors has the code of every failure', async () => {
  const listed = keysOf(await readPage('docs/reference/api.md'), /^`400` \|/)
  expect([...kubeTable, ...table].filter(({ code }) => !listed.includes(String(code)))).toEqual([])
})

test('the table of formats lists every format', async () => {
  const { formats } = await import('../../../src/formats/index.ts')
  const listed = keysOf(await readPage('docs/mint-service/accounts-and-engines.md'), /^`scram-sha-256`/)
  expect(listed.toSorted()).toEqual([...formats.keys()].toSorted())
})

test('the sandbox serves the OpenAPI document at the URL in the reference', async () => {
  const { origin, stop } = await serveCommand([])
  onTestFinished(async () => void (await stop()))
  const [, path] =
    /<http:\/\/127\.0\.0\.1:8080(\/openapi\S+)>/.exec(await readText('docs/reference/api.md')) ?? []
  expect(await (await fetch(`${origin}${path}`)).json()).toHaveProperty('components.schemas')
})
