import { describe, expect, test, vi } from 'vitest'
import { NO_WEBHOOKS, readWebhook } from '../../../../src/definitions/webhook.ts'
import { createWebhooks } from '../../../../src/definitions/webhook-client.ts'
import { CALLED } from '../../../support/samples/definition-blocks-webhook.ts'

// Mistakes in a webhook's fields are in blocks-webhook.ts.

const service = { namespace: 'cozy-system', name: 'hashes' }
const read = (clientConfig: object, hosts: readonly string[]) =>
  readWebhook({ clientConfig }, 'at', { ...CALLED, hosts }, [])

test.each([
  [{ service }, '.svc', { url: 'https://hashes.cozy-system.svc:443/', timeoutMs: 5000, ca: undefined }],
  [{ service }, '.svc', { host: 'hashes.cozy-system.svc', mayBeLocal: false }],
  [
    { service: { ...service, port: 84, path: '/v1' } },
    '.svc',
    { url: 'https://hashes.cozy-system.svc:84/v1' },
  ],
  [{ url: 'https://a.example' }, 'a.example', { mayBeLocal: true }],
  [{ url: 'https://a.example' }, '.example', { mayBeLocal: false }],
  [{ url: 'https://127.0.0.1:8443/' }, '127.0.0.1', { mayBeLocal: true }],
  [{ url: 'https://[::1]/' }, '[::1]', { host: '[::1]' }],
])('%j, allowed by %s, has %j', (config, host, expected) => {
  expect(read(config, [host])).toMatchObject(expected)
})

test('a runtime that cannot verify the server rejects the definition', () => {
  const worker = createWebhooks({ hosts: ['.svc'], connect: undefined, randomBytes: () => new Uint8Array() })
  expect(() => readWebhook({ clientConfig: { service } }, 'at', worker, [])).toThrow('cannot call webhooks')
  expect(() => readWebhook({ clientConfig: { service } }, 'at', NO_WEBHOOKS, [])).toThrow('not called here')
})

test('a call names mintonce in User-Agent', async () => {
  const fetch = vi.fn(async (_: Request) => new Response(null, { status: 403 }))
  const connect = () => ({ fetch, close: () => undefined })
  const { ask } = createWebhooks({
    hosts: ['.svc'],
    connect,
    randomBytes: (length) => new Uint8Array(length),
  })
  await ask(read({ service }, ['.svc']), { kind: 'FormatReview', request: {} }, undefined)
  expect(fetch.mock.calls[0]?.[0].headers.get('User-Agent')).toMatch(/^mintonce\/\d/)
})

describe('the list of hosts', () => {
  const everything = ['.svc', '.example', '.internal', '.localhost', '.254', 'test']
  test.each([
    'https://127.0.0.1',
    'https://169.254.169.254',
    'https://2852039166',
    'https://0x7f.1',
    'https://[::1]',
    'https://[::ffff:169.254.169.254]',
    'https://localhost',
    'https://LOCALHOST.',
    'https://a.localhost',
    'https://metadata.google.internal',
    'https://instance-data.ec2.internal',
    'https://10.0.0.1',
    'https://evilexample',
    'https://example',
    'https://a.test',
  ])('does not allow %s, which it does not name exactly', (url) => {
    expect(() => read({ url }, everything)).toThrow(/MINTONCE_WEBHOOK_HOSTS|not among the hosts/)
  })
})
