/** `kubectl mint --parallel -- COMMAND`, when the revocation does not go smoothly. */
import { expect, test } from 'vitest'
import { namePerson } from '../../../../src/credentials/team/names.ts'
import type { Anything } from '../../../support/kube.ts'
import { credential, runAgainst, TEAM } from './fake-credentials.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const SLOT = namePerson({ set: 'orders', name: 'analysts', owner: 'db/orders' }, 'deployer\u001f7')
const MINTED = {
  username: SLOT.username,
  person: 'deployer',
  slot: 7,
  id: 'ours',
  issuedAt: 'then',
  accountSet: 'orders',
}

const refusal = (code: number, failureCode: string) =>
  Response.json(
    { kind: 'Status', code, reason: 'Any', message: 'no', details: { causes: [{ reason: failureCode }] } },
    { status: code },
  )

/** `refusals` are the responses to the first revocations. From the first of those on, the next job holds the slot. */
async function runJob(...refusals: Response[]) {
  const revocations: unknown[] = []
  const { metadata, spec, status } = credential(TEAM, { team: TEAM, person: 'deployer' })
  const issued = (fields: object) =>
    Response.json(
      { apiVersion, kind: 'CredentialRequest', metadata, status: { ...MINTED, ...fields } },
      { status: 201 },
    )

  async function respond(request: Request): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url)
    if (request.method === 'GET') {
      const isOurs = searchParams.has('id') && revocations.length === 0
      const password = {
        origin: 'Minted',
        ...(isOurs ? { id: 'ours', at: 'then' } : { id: 'next', at: 'now' }),
      }
      return Response.json({
        apiVersion,
        kind: 'Credential',
        metadata,
        spec,
        status: { ...status, password },
      })
    }
    if (searchParams.has('dryRun')) return issued({})
    if (pathname.endsWith('/mint')) return issued({ password: 'secret' })
    revocations.push(((await request.json()) as Anything).spec)
    return refusals.shift() ?? issued({ id: 'revocation' })
  }
  const { code, stderr } = await runAgainst(respond, 'mint', [TEAM, '--parallel', '--', 'true'])
  return { code, stderr, revocations }
}

const BY_ID = { preconditions: { id: 'ours' } }

test.each([
  ['succeeds', [], 1],
  ['finds the password replaced', [refusal(409, 'PasswordReplaced')], 1],
  ['is repeated after another conflict', [refusal(409, 'CredentialChanged')], 2],
])('there is no warning if the revocation %s', async (_, refusals, count) => {
  expect(await runJob(...refusals)).toEqual({ code: 0, stderr: '', revocations: Array(count).fill(BY_ID) })
})

test("after a failure, the advice has the id, because the team's name would mean the ordinary account", async () => {
  const { code, stderr } = await runJob(refusal(403, 'Forbidden'))
  expect(code).toBe(8)
  expect(stderr).toMatch(/REVOCATION FAILED.*\n/)
  expect(stderr).toContain(`  kubectl revoke orders.analysts --id=ours -n db\n`)
})

test('if the team was removed meanwhile, it explains that, and recommends no command', async () => {
  const { stderr } = await runJob(refusal(404, 'NotFound'))
  expect(stderr).toMatch(/^Nothing was revoked: the Credential is gone\. .* AccountSet orders, [^\n]*\n$/)
})
