/** `kubectl revoke` with a database username instead of a Credential's name. */
import { expect, test } from 'vitest'
import { mintedBy, revokeAmong, TEAM, team } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const items = () => [
  team(),
  mintedBy('jane', 'janes', { team: TEAM, person: 'jane', user: 'jane_analysts_5d1c09e7' }),
  mintedBy('li', 'billing/billing.report', { user: 'report' }),
  mintedBy('controller', 'orders.web-a', { user: 'web_a', deliverTo: 'shop/orders' }),
]
const LIVE = ['janes', 'billing.report', 'orders.web-a']

const details = { causes: [{ reason: 'CredentialNotFound' }] }
const onRevoke = () =>
  Response.json(
    { kind: 'Status', reason: 'NotFound', message: 'not found', code: 404, details },
    { status: 404 },
  )

test.each([
  ['jane_analysts_5d1c09e7', 2, 'kubectl revoke janes -n db'],
  ['report', 4, 'kubectl revoke billing.report -n billing'],
  ['--person=report -A', 4, 'kubectl revoke billing.report -n billing'],
  ['web_a', 2, 'kubectl revoke orders.web-a -n db\nThat locks out the application of Login shop/orders.'],
])('%s revokes nothing, and suggests the Credential', async (line, code, suggestion) => {
  expect(await revokeAmong(items(), line.split(' '), { onRevoke })).toMatchObject({
    code,
    live: LIVE,
    stderr: expect.stringContaining(`is a database username. To revoke its password, run:\n  ${suggestion}`),
  })
})

test('searches the default namespace if the caller may not list the others', async () => {
  const onList = ({ pathname }: URL) =>
    pathname.includes('/namespaces/') ? undefined : statusOf(403, 'Forbidden', 'no')
  expect((await revokeAmong(items(), ['web_a'], { onList })).stderr).toContain('revoke orders.web-a')
})

test.each([
  ['no user has the name', ['no_such_user'], undefined],
  ['-n names another namespace', ['web_a', '-n=billing'], undefined],
  ['the caller may not list', ['web_a'], () => statusOf(403, 'Forbidden', 'no')],
])('reports only the usage error if %s', async (_, args, onList) => {
  expect(await revokeAmong(items(), args, { ...(onList && { onList }) })).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^error: .* is not a valid name.*\nSee 'kubectl revoke --help'.\n$/),
  })
})
