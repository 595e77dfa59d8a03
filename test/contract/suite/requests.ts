import { describe, expect, test } from 'vitest'
import { GROUP } from '../backend.ts'
import type { Contract } from '../contract.ts'
import { type Answer, answerOf, type CallOptions, type Tenant } from '../tenant.ts'

const CREDENTIAL = 'postgres-orders.web'
const TYPED = { apiVersion: `${GROUP}/v1alpha1`, kind: 'CredentialRequest' }

/** Expects a Status with a reason and a useful message. */
function expectRefusal(answer: Answer, status: number): void {
  expect(answer.status).toBe(status)
  expect(answer.headers.get('cache-control')).toMatch(/\bno-store$/)
  expect(answer.body).toMatchObject({ kind: 'Status', apiVersion: 'v1', status: 'Failure', code: status })
  expect(answer.body.reason).toMatch(/^[A-Z][A-Za-z]+$/)
  expect(answer.body.message.length).toBeGreaterThan(10)
  expect(answer.text).not.toContain('"password":')
}

export function requests({ backend, tenant }: Contract): void {
  const orders = async (): Promise<Tenant> => {
    const acme = await tenant()
    await acme.release('Postgres', 'orders', { users: { web: {} } })
    return acme
  }
  const untouched = async (acme: Tenant) => expect(await acme.secret(CREDENTIAL)).toBeUndefined()

  describe('a body', () => {
    test.each([
      ['empty', undefined],
      ['an empty object', {}],
      ['kind and apiVersion', TYPED],
      [
        'what a typed client sends',
        { ...TYPED, metadata: { creationTimestamp: null }, spec: { preconditions: {} }, status: {} },
      ],
      ['its own name', { ...TYPED, metadata: { name: CREDENTIAL } }],
      ['null in optional fields', { ...TYPED, metadata: null, spec: null }],
    ])('may be %s', async (_name, body) => {
      const acme = await orders()
      const answer = await acme.mint(CREDENTIAL, body === undefined ? {} : { body })
      expect(answer.status).toBe(201)
    })

    test.each<[string, unknown, number]>([
      ['that is not JSON', 'mint please', 400],
      ['that is truncated', '{"spec":', 400],
      ['that is a list', [], 400],
      ['that is a string', '"x"', 400],
      ['that is null', 'null', 400],
      ['with endless nesting', '['.repeat(60_000), 400],
      ['of another kind', { ...TYPED, kind: 'Credential' }, 400],
      ['of another version', { ...TYPED, apiVersion: 'v1' }, 400],
      ['with a kind that is not a string', { kind: 7 }, 400],
      ['of another name', { ...TYPED, metadata: { name: 'postgres-orders.other' } }, 400],
      ['of another namespace', { ...TYPED, metadata: { namespace: 'default' } }, 400],
      ['with metadata that is not an object', { metadata: 'x' }, 400],
      ['with a spec that is not an object', { spec: [] }, 400],
      ['with preconditions that are not an object', { spec: { preconditions: 'x' } }, 400],
      ['with a version that is a number', { spec: { preconditions: { resourceVersion: 7 } } }, 400],
      ['with a byte order mark', '\uFEFF{}', 400],
      ['that is too large', { spec: {}, padding: 'x'.repeat(70_000) }, 413],
    ])('%s is rejected', async (_name, body, status) => {
      const acme = await orders()
      expectRefusal(await acme.mint(CREDENTIAL, { body }), status)
      await untouched(acme)
    })

    test.each([
      [64 * 1024, 201],
      [64 * 1024 + 1, 413],
    ])('of %i bytes is %i', async (length, status) => {
      const acme = await orders()
      expect((await acme.mint(CREDENTIAL, { body: '{}'.padEnd(length) })).status).toBe(status)
    })

    test('may be deeply nested in an ignored field', async () => {
      const acme = await orders()
      const depth = 30_000
      const body = `{"status":${'['.repeat(depth)}${']'.repeat(depth)}}`
      expect((await acme.mint(CREDENTIAL, { body })).status).toBe(201)
    })

    test('with thousands of deeply nested duplicate fields is rejected with a bounded message', async () => {
      const acme = await orders()
      const repeated = Array(5500).fill('"b":1').join(',')
      const body = `${'{"a":'.repeat(5000)}{${repeated}}${'}'.repeat(5000)}`
      const answer = await acme.mint(CREDENTIAL, { body })
      expectRefusal(answer, 400)
      expect(answer.text.length).toBeLessThan(256 * 1024)
    })

    test('with thousands of unknown fields gets less than 8 KiB of warnings', async () => {
      const acme = await orders()
      const body = Object.fromEntries(Array.from({ length: 3000 }, (_, index) => [`field${index}`, 1]))
      const answer = await acme.mint(CREDENTIAL, { body, query: 'fieldValidation=Warn' })
      expect(answer.status).toBe(201)
      // Node's client accepts 16 KiB of response headers in total.
      expect(answer.headers.get('warning')?.length).toBeLessThan(8 * 1024)
    })

    test('that is not UTF-8 is rejected', async () => {
      const acme = await orders()
      const headers = { Authorization: `Bearer ${acme.tokens.admin}`, 'Content-Type': 'application/json' }
      const body = new Uint8Array([0x7b, 0x22, 0xff, 0x22, 0x3a, 0x31, 0x7d])
      const answer = await backend().call(acme.path(CREDENTIAL, 'mint'), { method: 'POST', headers, body })
      expectRefusal(await answerOf(answer), 400)
    })

    test.each([
      ['{"spec":{"foo":1}}', 'unknown field "spec.foo"'],
      ['{"spec":{"preconditions":{"uuid":"x"}},"x":1}', 'unknown field "spec.preconditions.uuid"'],
      ['{"spec":{},"spec":{}}', 'duplicate field "spec"'],
      ['{"__proto__":{"x":1}}', 'unknown field "__proto__"'],
      ['{"spec":{"preconditions":{"uid":"a","uid":"b"}}}', 'duplicate field "spec.preconditions.uid"'],
    ])('%s is rejected, warned about or ignored, depending on fieldValidation', async (body, problem) => {
      const acme = await orders()
      const strict = await acme.mint(CREDENTIAL, { body })
      expectRefusal(strict, 400)
      expect(strict.body.message).toContain('strict decoding error: ')
      expect(strict.body.message).toContain(problem)
      expectRefusal(await acme.mint(CREDENTIAL, { body, query: 'fieldValidation=Strict' }), 400)
      await untouched(acme)
      const harmless = !body.includes('"uid"')
      const warned = await acme.mint(CREDENTIAL, { body, query: 'fieldValidation=Warn' })
      expect(warned.status).toBe(harmless ? 201 : 409)
      if (harmless) expect(warned.headers.get('warning')).toContain(problem.replaceAll('"', '\\"'))
      const ignored = await acme.mint(CREDENTIAL, { body, query: 'fieldValidation=Ignore' })
      expect(ignored.status).toBe(harmless ? 201 : 409)
      expect(ignored.headers.get('warning')).toBeNull()
    })

    test.each([
      ['application/x-www-form-urlencoded', 415],
      ['text/plain', 415],
      ['application/yaml', 415],
      ['application/json-patch+json', 415],
      ['application/json; charset=utf-8', 201],
      ['APPLICATION/JSON', 201],
    ])('of type %s is %i', async (contentType, status) => {
      const acme = await orders()
      const answer = await acme.mint(CREDENTIAL, { body: {}, headers: { 'Content-Type': contentType } })
      expect(answer.status).toBe(status)
      if (status === 415) expect(answer.body.message).toContain('Content-Type: application/json')
    })

    test('without a Content-Type is read as JSON, and an empty one may have any type', async () => {
      const acme = await orders()
      const post = async (body: Uint8Array<ArrayBuffer> | null, headers: Record<string, string>) =>
        backend().call(acme.path(CREDENTIAL, 'mint'), {
          method: 'POST',
          headers: { Authorization: `Bearer ${acme.tokens.admin}`, ...headers },
          body,
        })
      const stale = new TextEncoder().encode('{"spec":{"preconditions":{"resourceVersion":"7"}}}')
      expect((await post(stale, {})).status).toBe(409)
      expect((await post(null, { 'Content-Type': 'application/x-www-form-urlencoded' })).status).toBe(201)
    })

    test('with a Content-Encoding is rejected', async () => {
      const acme = await orders()
      expectRefusal(await acme.mint(CREDENTIAL, { body: {}, headers: { 'Content-Encoding': 'gzip' } }), 415)
    })
  })

  describe('a query', () => {
    test.each([
      'dryRun',
      'dryRun=',
      'dryRun=Maybe',
      'dryRun=all',
      'dryRun=All&dryRun=All',
      'dryRun=&dryRun=All',
      'dryrun=All',
      'dryRun=true',
      'dryRun=All&dryRun=',
      'dryRun%3DAll',
      'a;dryRun=All',
      '=',
      '__proto__=1',
      'fieldValidation=constructor',
      'dryRun%20=All',
      'fieldValidation=strict',
      'fieldValidation=Strict&fieldValidation=Ignore',
      'force=true',
    ])('?%s is rejected and mints nothing', async (query) => {
      const acme = await orders()
      for (const verb of ['mint', 'revoke'] as const)
        expectRefusal(await acme[verb](CREDENTIAL, { query }), 400)
      await untouched(acme)
    })

    test('may contain pretty, fieldManager and timeout', async () => {
      const acme = await orders()
      const answer = await acme.mint(CREDENTIAL, {
        query: 'pretty=true&fieldManager=kubectl-create&timeout=30s',
      })
      expect(answer.status).toBe(201)
    })
  })

  describe('a header', () => {
    test.each(['Idempotency-Key', 'X-Idempotency-Key', 'If-Match', 'If-None-Match'])(
      '%s is rejected, because a mint request cannot honor it',
      async (name) => {
        const acme = await orders()
        const options: CallOptions = { headers: { [name]: 'x' } }
        expectRefusal(await acme.mint(CREDENTIAL, options), 400)
        expectRefusal(await acme.revoke(CREDENTIAL, { ...options, as: 'stranger' }), 400)
        await untouched(acme)
      },
    )

    test.each([
      ['X-Remote-User', 'admin', 403],
      ['X-Remote-Group', 'system:masters', 403],
      ['X_Remote_User', 'admin', 403],
      ['Impersonate-User', 'admin', 403],
      ['Impersonate-Group', 'system:masters', 400],
    ])('%s grants no extra access', async (name, value, status) => {
      const acme = await orders()
      expect((await acme.mint(CREDENTIAL, { as: 'viewer', headers: { [name]: value } })).status).toBe(status)
      const anonymous = await backend().call(acme.path(''), { headers: { [name]: value } })
      expect(anonymous.status).toBe(401)
      await untouched(acme)
    })
  })

  describe('a path', () => {
    test.each([
      ['an escape', '/postgres-orders.w%65b/mint', 400],
      ['half an escape', '/postgres-orders.%F0%27/mint', 400],
      ['an invalid escape', '/postgres-orders.%a/mint', 400],
      ['an encoded slash', `/${CREDENTIAL}/mint/..%2f..%2f${CREDENTIAL}/mint`, 400],
      ['a semicolon', `/${CREDENTIAL};x=y/mint`, 400],
      ['an empty segment', `//${CREDENTIAL}/mint`, 400],
      ['a slash at the end', `/${CREDENTIAL}/mint/`, 400],
      ['an extra segment', `/${CREDENTIAL}/mint/again`, 400],
      ['upper case', '/postgres-orders.Web/mint', 400],
      ['no account', '/postgres-orders./mint', 400],
      ['no release', '/.web/mint', 400],
      ['a leading dash', '/postgres-orders.-web/mint', 400],
      ['a trailing dash', '/postgres-orders.web-/mint', 400],
      ['two dots', '/postgres-orders..web/mint', 400],
      ['a space', '/postgres-orders.%20web/mint', 400],
      ['an underscore', '/postgres-orders.a_b/mint', 400],
      ['a name that is too long', `/${'a'.repeat(120)}.${'b'.repeat(130)}/mint`, 400],
      ['more than one account', '/postgres-orders.web.web/mint', 404],
    ])('with %s is rejected', async (_name, rest, status) => {
      const acme = await orders()
      const headers = { Authorization: `Bearer ${acme.tokens.admin}` }
      const answer = await backend().call(`${acme.path('')}${rest}`, { method: 'POST', headers })
      expectRefusal(await answerOf(answer), status)
      await untouched(acme)
    })

    test.each(['Tenant', 'a.b', 'a_b', 'x'.repeat(64), '-a', 'a-'])(
      'with the namespace %s is rejected',
      async (namespace) => {
        const acme = await orders()
        const headers = { Authorization: `Bearer ${acme.tokens.admin}` }
        const path = `/apis/${GROUP}/v1alpha1/namespaces/${namespace}/credentials`
        expectRefusal(await answerOf(await backend().call(path, { headers })), 400)
        expectRefusal(
          await answerOf(await backend().call(`${path}/${CREDENTIAL}/mint`, { method: 'POST', headers })),
          400,
        )
      },
    )
  })
}
