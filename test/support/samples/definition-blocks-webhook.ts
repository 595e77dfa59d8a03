import type { Json } from '../../../src/core/json.ts'
import type { Webhooks } from '../../../src/definitions/webhook.ts'
import type { Mistakes } from './definition-blocks.ts'

/** Allows these hosts, and calls none. */
export const CALLED: Webhooks = {
  hosts: ['.svc', 'hash.example'],
  ask: async () => ({ ok: false, why: 'nobody is asked' }),
}

/** Well-formed PEM, but not a real certificate. */
const caBundle = btoa('-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n')
const service = { namespace: 'cozy-system', name: 'hashes' }
const clientConfig = { service, caBundle }
const users = { kind: 'ValuesMap', path: 'users' }

const asFormat = (webhook: unknown, more: object = {}): Json => ({
  format: { kind: 'Webhook', name: 'ldap', webhook },
  accounts: [users],
  ...more,
})
const asSource = (webhook: unknown, more: object = {}): Json => ({
  format: { name: 'sha256' },
  accounts: [{ kind: 'Webhook', webhook, ...more }],
})

export const servedWebhooks: readonly (readonly [string, Json])[] = [
  ['a format webhook', asFormat({ clientConfig })],
  ['a format webhook for values', asFormat({ clientConfig, timeoutSeconds: 10 }, { valuesPath: '_a' })],
  ['a webhook that stores passwords', asFormat({ clientConfig, storesPlaintext: true })],
  [
    'a port and a path',
    asFormat({ clientConfig: { service: { ...service, port: 8443, path: '/v1/ldap' } } }),
  ],
  ['an external webhook', asFormat({ clientConfig: { url: 'https://hash.example:8443/v1', caBundle } })],
  ['a source webhook', asSource({ clientConfig, timeoutSeconds: 1, values: ['users', 'auth.on'] })],
  ['a webhook that gets no values', asSource({ clientConfig, values: [] })],
]

const config = (more: object) => ({ clientConfig: more })
const serviceWith = (more: object) => config({ service: { ...service, ...more } })

/** A format and a source can both have these. */
const mistakes: readonly Mistakes[] = [
  ['', 'schema', 'https://hash.example'],
  ['.retries', 'blind', { clientConfig, retries: 3 }],
  ['.timeoutSeconds', 'schema', ...[0, 11, 1.5, '5'].map((each) => ({ clientConfig, timeoutSeconds: each }))],
  ['.clientConfig', 'schema', {}, { clientConfig: 'x' }],
  ['.clientConfig', 'rule', config({}), config({ service, url: 'https://hash.example' })],
  ['.clientConfig.insecure', 'blind', config({ service, insecure: true })],
  ['.clientConfig.url', 'schema', config({ url: 'http://hash.example' }), config({ url: 'hash.example' })],
  ['.clientConfig.url', 'schema', config({ url: 'https://a:b@hash.example' })],
  ['.clientConfig.url', 'schema', config({ url: 'https://a.svc/?a=b' }), config({ url: 'https://a.svc/#a' })],
  ['.clientConfig.url', 'blind', config({ url: 'https://127.0.0.1/' }), config({ url: 'https://a.test/' })],
  ['.clientConfig.service', 'schema', config({ service: 'a' })],
  ['.clientConfig.service.namespace', 'schema', config({ service: { name: 'a' } })],
  ['.clientConfig.service.name', 'schema', serviceWith({ name: 'a.b' }), serviceWith({ name: '../x' })],
  ['.clientConfig.service.port', 'schema', serviceWith({ port: 0 }), serviceWith({ port: '443' })],
  ['.clientConfig.service.path', 'schema', serviceWith({ path: 'v1' }), serviceWith({ path: '@a.test/' })],
  ['.clientConfig.service.path', 'blind', serviceWith({ path: '/a/../b' })],
  ['.clientConfig.service.path', 'schema', serviceWith({ path: '/a?b=c' })],
  ['.clientConfig.service.scheme', 'blind', serviceWith({ scheme: 'http' })],
  ['.clientConfig.caBundle', 'schema', config({ service, caBundle: '' }), config({ service, caBundle: '-' })],
  ['.clientConfig.caBundle', 'blind', config({ service, caBundle: 'cGVt' })],
]

export const wrongWebhooks: readonly Mistakes[] = [
  ...mistakes.flatMap(([field, guard, ...webhooks]): readonly Mistakes[] => [
    [`.format.webhook${field}`, guard, ...webhooks.map((webhook) => asFormat(webhook))],
    [`.accounts[0].webhook${field}`, guard, ...webhooks.map((webhook) => asSource(webhook))],
  ]),
  ['.format.name', 'schema', { format: { kind: 'Webhook', webhook: { clientConfig } } }],
  ['.format.webhook', 'rule', asFormat(undefined), { format: { name: 'sha256', webhook: { clientConfig } } }],
  ['.format.webhook.storesPlaintext', 'schema', asFormat({ clientConfig, storesPlaintext: 'yes' })],
  ['.format.webhook.values', 'blind', asFormat({ clientConfig, values: ['users'] })],
  ['.valuesPath', 'rule', asFormat({ clientConfig, storesPlaintext: true }, { valuesPath: '_accounts' })],
  ['.accounts[0].webhook', 'rule', asSource(undefined)],
  ['.accounts[0].webhook.storesPlaintext', 'blind', asSource({ clientConfig, storesPlaintext: true })],
  ['.accounts[0].webhook.values', 'schema', asSource({ clientConfig, values: ['users[0]'] })],
  ['.accounts[0].webhook.values', 'schema', asSource({ clientConfig, values: '*' })],
  ['.accounts[0].owner', 'rule', asSource({ clientConfig }, { owner: 'platform' })],
]
