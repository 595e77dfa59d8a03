import { expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { credential, mintedBy, runAgainst } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'

/** The name of each account says what happens to it. Returns the calls as `VERB NAMESPACE/NAME`. */
async function revoke(line: string, isPipeClosed = false) {
  const calls: string[] = []
  function respond({ url }: Request): Response {
    const [, namespace, name = '', verb = 'get'] =
      /namespaces\/([^/]+)\/credentials\/([^/?]+)(?:\/(revoke))?/.exec(url) ?? []
    if (!name) return statusOf(403, 'Forbidden', 'no watch')
    calls.push(`${verb} ${namespace}/${name}`)
    if (name === 'denied') return statusOf(403, 'Forbidden', 'no')
    const item: Anything =
      name === 'pending' ? credential(`${namespace}/${name}`) : mintedBy('bob', `${namespace}/${name}`)
    item.status.password = { origin: 'Revoked', id: 'new' }
    if (name === 'pending')
      item.status.conditions = [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'not yet' }]
    if (verb === 'get') return Response.json({ apiVersion, kind: 'Credential', ...item })
    const status = { username: name, issuedAt: 'now', id: 'new', accountSet: 'orders' }
    return Response.json(
      { apiVersion, kind: 'CredentialRequest', metadata: item.metadata, status },
      { status: 201 },
    )
  }
  return { ...(await runAgainst(respond, 'revoke', line.split(' '), isPipeClosed)), calls }
}

const stored = (calls: readonly string[]) => calls.filter((call) => call.startsWith('revoke'))

test('stores every revocation before it waits for any, and names the one that is not applied', async () => {
  const { code, calls, stderr } = await revoke('pending a b --wait=50ms')
  expect([code, calls.slice(0, 3)]).toEqual([8, ['revoke db/pending', 'revoke db/a', 'revoke db/b']])
  expect(stderr).toMatch(/^error: db\/pending: the change is stored, but/m)
  expect(stderr).toMatch(/^db\/b: AccountSet orders has locked the user/m)
})

test('goes on after a failure, and exits with the lowest code', async () => {
  const { code, calls, stderr } = await revoke('denied pending a --wait=50ms')
  expect([code, stored(calls)]).toEqual([3, ['revoke db/denied', 'revoke db/pending', 'revoke db/a']])
  expect(stderr).toMatch(/^db\/denied: Error from server \(Forbidden\)/)
})

test('goes on if standard output is closed', async () => {
  const { code, calls } = await revoke('a b', true)
  expect([code, stored(calls)]).toEqual([6, ['revoke db/a', 'revoke db/b']])
})

test.each([
  ['shop/a', ['shop/a']],
  ['shop/a b', ['shop/a', 'db/b']],
  ['shop/a b -n web', ['shop/a', 'web/b']],
  ['a a credential.credentials.cozystack.io/b', ['db/a', 'db/b']],
])('finds the namespaces of %s', async (line, names) => {
  const { code, calls } = await revoke(line)
  expect([code, stored(calls)]).toEqual([0, names.map((name) => `revoke ${name}`)])
})

test.each([
  ['a b -o json', '--output is for one credential'],
  ['a b --id=x', '--id is for one credential'],
  ['a B', '"B" is not a valid name'],
  ['a shop/', '"shop/" is not a valid name'],
  ['a Shop/b', '"Shop/b" is not a valid name'],
  ['a --wait 30s', '--wait takes its time after "="'],
  ['--everyone a b', 'one team at a time'],
  ['a.b --reason see c.d', 'put the text of --reason in quotes'],
  ['--reason left the company a.b', 'put the text of --reason in quotes'],
  ['a --token-command echo secret', 'put the command of --token-command in quotes'],
])('rejects %s', async (line, message) => {
  const ended = await revoke(line)
  expect(ended).toMatchObject({ code: 2, calls: [], stderr: expect.stringContaining(message) })
  expect(ended.stderr).not.toContain('secret')
})
