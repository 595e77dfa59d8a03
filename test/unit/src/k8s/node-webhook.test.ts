import { isIP } from 'node:net'
import { expect, test } from 'vitest'
import { createWebhookClient, guardedLookup, isForbiddenAddress } from '../../../../src/k8s/node-webhook.ts'
import { serve } from '../../../support/network/loopback.ts'

test.each([
  ['loopback or unspecified', '127.0.0.1 127.8.8.8 0.0.0.0 :: ::1', true],
  ['link-local or site-local', '169.254.169.254 fe80::1 fe80::1%eth0 fec0::1', true],
  ['multicast or broadcast', '224.0.0.1 255.255.255.255 ff02::1', true],
  ['metadata', '100.100.100.200 168.63.129.16 192.0.0.192 fd00:ec2::254 fd00:ec2::23 fd20:ce::254', true],
  ['embedded', '::ffff:127.0.0.1 ::ffff:a9fe:a9fe ::7f00:1 2002:7f00:1:: ::ffff:0:a9fe:a9fe', true],
  ['translated', '64:ff9b::a9fe:a9fe 64:ff9b::7f00:1 64:ff9b::6464:64c8 64:ff9b:1::7f00:1', true],
  ['ordinary', '10.96.0.10 192.168.1.7 172.16.0.1 203.0.113.5 fd12::5 2001:db8::1 ::ffff:10.0.0.1', false],
])('%s addresses (%s) are forbidden: %s', (_, addresses, isForbidden) => {
  for (const address of addresses.split(' ')) expect(isForbiddenAddress(address), address).toBe(isForbidden)
})

const lookUp = (addresses: readonly string[], all: boolean, failure: Error | null = null) =>
  new Promise((resolve) => {
    const found = addresses.map((address) => ({ address, family: isIP(address) }))
    const guarded = guardedLookup((_, __, done) => done(failure, found))
    guarded('hooks.example', { all }, (error, ...result) => resolve(error?.code ?? result))
  })

test('a lookup passes on allowed addresses and errors', async () => {
  expect(await lookUp(['10.0.0.1', 'fd12::5'], false)).toEqual(['10.0.0.1', 4])
  expect(await lookUp(['fd12::5'], true)).toEqual([[{ address: 'fd12::5', family: 6 }]])
  expect(await lookUp([], true, Object.assign(new Error(), { code: 'ENOTFOUND' }))).toBe('ENOTFOUND')
})

test.each([true, false])('a lookup fails on any forbidden address, or on none (all: %s)', async (all) => {
  expect(await lookUp(['10.0.0.1', '127.0.0.1'], all)).toBe('ADDRESS_NOT_ALLOWED')
  expect(await lookUp([], all)).toBe('ADDRESS_NOT_ALLOWED')
})

test('a webhook client cannot reach this machine by name', async () => {
  const { port } = await serve((_, response) => response.end())
  const { fetch } = createWebhookClient({ host: 'localhost', ca: undefined, mayBeLocal: false })
  const answer = fetch(new Request(`https://localhost:${port}/`))
  await expect(answer).rejects.toMatchObject({ code: 'ADDRESS_NOT_ALLOWED' })
})
