import { readFile } from 'node:fs/promises'
import { rootCertificates } from 'node:tls'
import { expect, test } from 'vitest'
import { withAddressOptions } from '../../../../cli/kubectl/address-options.ts'
import { withCaFile } from '../../../../cli/kubectl/tls.ts'
import { parseServerAddress } from '../../../../src/core/server-address.ts'

// test/engines/kubectl-clients.test.ts runs the real psql.

const TUNNEL = { host: '127.0.0.1' }

// biome-ignore format: one row on each line
test.each([
  ['postgresql://db/app', {}, []],
  ['postgres://db?sslmode=require&options=-c%20timezone%3DUTC+1', { PGSSLMODE: 'require', PGOPTIONS: '-c timezone=UTC+1' }, []],
  ['postgresql://db?sslmode=disable&sslmode=verify-full', { PGSSLMODE: 'verify-full' }, []],
  ['postgresql://db?host=other&sslkey=/key&constructor=1', {}, ['host', 'sslkey', 'constructor']],
  ['mysql://db/app?sslmode=require', {}, ['sslmode']],
])('%s gives %j, and drops %j', (address, env, dropped) => {
  expect(withAddressOptions({}, parseServerAddress(address), undefined)).toEqual({ env, dropped })
})

test("an address cannot weaken the user's own setting", () => {
  const own = { PGSSLMODE: 'verify-ca' }
  expect(withAddressOptions(own, parseServerAddress('postgresql://db?sslmode=disable'), TUNNEL).env).toEqual(
    own,
  )
})

test.each([
  ['sslmode=require', '127.0.0.1', undefined],
  ['sslmode=verify-full', 'db', '127.0.0.1'],
  ['sslrootcert=system', 'db', '127.0.0.1'],
])('through a tunnel, %s has the host %s', (option, host, hostAddress) => {
  const { env } = withAddressOptions(
    { PGHOST: TUNNEL.host },
    parseServerAddress(`postgresql://db?${option}`),
    TUNNEL,
  )
  expect([env.PGHOST, env.PGHOSTADDR]).toEqual([host, hostAddress])
})

// biome-ignore format: one row on each line
test.each([
  ['postgresql://db', {}, undefined, { PGSSLMODE: 'verify-full', PGSSLROOTCERT: '/ca' }],
  ['postgresql://db?sslmode=verify-ca', { PGSSLROOTCERT: '/mine' }, undefined, { PGSSLMODE: 'verify-ca', PGSSLROOTCERT: '/mine' }],
  ['mysql://db', {}, undefined, {}],
  [undefined, {}, TUNNEL, { PGSSLMODE: 'verify-ca', PGSSLROOTCERT: '/ca' }],
])("the account's TLS settings with the address %s and %j", (address, own, tunnel, expected) => {
  const tls = { mode: 'verify-full', caFile: '/ca' } as const
  expect(withAddressOptions(own, parseServerAddress(address), tunnel, tls).env).toEqual(expected)
})

test('without a CA of its own, the file has the public root CAs', async () => {
  const text = await withCaFile({ mode: 'verify-full' }, (tls) => readFile(tls?.caFile ?? '', 'utf8'))
  const withoutSpace = (pem = '') => pem.replace(/\s/g, '')
  expect(withoutSpace(text)).toContain(withoutSpace(rootCertificates[0]))
})
