/** The mint service has stored a change, and reports that it has no effect. */
import { expect, test } from 'vitest'
import { mintedBy, runAgainst } from './fake-credentials.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const WARNING = 'spec.valuesFrom does not name the Secret'
const PASSWORD = 'tq6qwMeDXBl45ud6NjmG5ViDic4PMB0x'

/** The Credential looks healthy, because only the response to a write has the verdict. */
function respond({ method, url }: Request): Response {
  const item = { apiVersion, kind: 'Credential', ...mintedBy('jane', 'web') }
  const { pathname, search } = new URL(url)
  if (pathname.endsWith('/credentials'))
    return Response.json({ apiVersion, kind: 'CredentialList', metadata: {}, items: [item] })
  if (method === 'GET') return Response.json(item)
  const status = {
    username: 'web',
    issuedAt: 'now',
    ...(!search.includes('dryRun') && { id: item.status.password.id, applied: false }),
    ...(pathname.endsWith('/mint') && { password: PASSWORD }),
  }
  const body = { apiVersion, kind: 'CredentialRequest', metadata: item.metadata, status }
  return Response.json(body, { status: 201, headers: { Warning: `299 - "${WARNING}"` } })
}

test.each([
  ['mint', 'web'],
  ['mint', 'web --wait'],
  ['mint', 'web -- true'],
  ['mint', 'web --wait=0 -- true'],
  ['revoke', 'web'],
  ['revoke', 'web --wait'],
  ['revoke', '--person=jane'],
] as const)('kubectl %s %s exits with 8', async (verb, line) => {
  const { code, stderr } = await runAgainst(respond, verb, line.split(' '))
  expect(code, stderr).toBe(8)
  expect(stderr).toMatch(new RegExp(`Warning: ${WARNING}\n.*but it has no effect`, 's'))
  expect(stderr).not.toMatch(/once the engine applies|as soon as the engine applies/)
})

test('the password is still printed', async () => {
  expect((await runAgainst(respond, 'mint', ['web', '-o', 'password'])).stdout).toBe(`${PASSWORD}\n`)
})
