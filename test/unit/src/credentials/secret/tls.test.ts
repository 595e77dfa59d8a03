import { expect, test } from 'vitest'
import { TLS_CA, TLS_MODE } from '../../../../../src/credentials/secret/tls.ts'
import { readCredential } from '../../../../../src/credentials/view/view.ts'
import type { Anything } from '../../../../support/kube.ts'
import { AUTHORITIES } from '../../../../support/samples/authorities.ts'

const ca = AUTHORITIES.first
const KEY = '-----BEGIN PRIVATE KEY-----\nMIIhunter2AA\n-----END PRIVATE KEY-----\n'

const secretWith = (annotations: object): Anything => ({
  metadata: {
    namespace: 'db',
    name: 'orders.web.account',
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256', ...annotations },
  },
  data: { username: btoa('web'), 'ca.crt': btoa(ca) },
})

// biome-ignore format: one row on each line
test.each([
  ['nothing', {}, undefined, undefined],
  ['a mode', { [TLS_MODE]: 'require' }, { mode: 'require' }, undefined],
  ['a CA', { [TLS_CA]: ca }, { mode: 'verify-full', ca }, undefined],
  ['both', { [TLS_MODE]: 'verify-ca', [TLS_CA]: ca }, { mode: 'verify-ca', ca }, undefined],
  ['an unknown mode', { [TLS_MODE]: 'hunter2' }, { mode: 'verify-full' }, 'counts as verify-full: it must be one of'],
  ['verify-ca alone', { [TLS_MODE]: 'verify-ca' }, { mode: 'verify-full' }, 'verify-ca needs a CA'],
  ['text for a CA', { [TLS_CA]: 'hunter2' }, { mode: 'verify-full' }, 'is ignored: it must hold certificates'],
  ['a key beside the CA', { [TLS_CA]: KEY + ca }, { mode: 'verify-full', ca }, 'has a private key'],
])('the Credential shows the expected TLS settings for a Secret with %s', (_, annotations, tls, message) => {
  const view = readCredential(secretWith(annotations))?.view
  expect(view?.spec.tls).toEqual(tls)
  expect(view?.status.password.message).toEqual(message && expect.stringContaining(message))
  expect(JSON.stringify(view)).not.toContain('hunter2')
})
