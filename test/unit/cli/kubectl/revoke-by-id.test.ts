/** `kubectl revoke NAME --id ID`. */
import { expect, test } from 'vitest'
import { credential, runAgainst, TEAM, write } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const ID = '0123456789abcdef'

const replaced = () =>
  Response.json(
    {
      kind: 'Status',
      code: 409,
      reason: 'Conflict',
      message: 'no',
      details: { causes: [{ reason: 'PasswordReplaced' }] },
    },
    { status: 409 },
  )

/** The server calls the password replaced, and answers each read with `read`. */
const revokeReplaced = (read: () => Response, ...flags: string[]) =>
  runAgainst((request) => (request.method === 'GET' ? read() : replaced()), 'revoke', [
    TEAM,
    `--id=${ID}`,
    ...flags,
  ])

function laterRevocation(condition: object = {}): Response {
  const later = write(credential(TEAM, { team: TEAM, person: 'deployer', slot: 1 }), 'Revoke', 'admin')
  Object.assign(later.status.conditions[0], condition)
  return Response.json({ apiVersion, kind: 'Credential', ...later })
}

test.each([
  ['is empty, as after a failed first step', [TEAM, '--id='], /--id/],
  ['is given twice', [TEAM, `--id=${ID}`, '--id=fedcba9876543210'], /one --id at a time/],
  ['comes with --person', ['--person=maria', `--id=${ID}`], /--id is for one credential/],
  ['comes with --everyone', [TEAM, '--everyone', `--id=${ID}`], /--id is for one credential/],
])('nothing is sent if the id %s', async (_, args, message) => {
  const { code, stderr, requests } = await runAgainst(replaced, 'revoke', args)
  expect([code, stderr, requests]).toEqual([2, expect.stringMatching(message), []])
})

test.each([[[]], [['--wait']]])(
  'a password that was already replaced is no error, with %j',
  async (flags) => {
    expect(await revokeReplaced(laterRevocation, ...flags)).toMatchObject({
      code: 0,
      stdout: `credential/${TEAM} unchanged: that password has already been revoked or replaced\n`,
      stderr: '',
    })
  },
)

test('it fails if the change that replaced the password has failed', async () => {
  const failed = { status: 'False', reason: 'Failed', message: 'the server is read-only' }
  const { code, stderr } = await revokeReplaced(() => laterRevocation(failed))
  expect([code, stderr]).toEqual([8, expect.stringMatching(/read-only.*may still work/s)])
})

test.each([
  [[], 0, /^note: that change is stored, but .*no\n$/],
  [['--wait=0'], 0, /^$/],
  [['--wait'], 9, /^error: /],
])('without permission to read the Credential, %j exits with %i', async (flags, code, stderr) => {
  expect(await revokeReplaced(() => statusOf(403, 'Forbidden', 'no'), ...flags)).toMatchObject({
    code,
    stderr: expect.stringMatching(stderr),
  })
})

/** The caller's account after these operations, oldest first. */
function after(operations: readonly ('Mint' | 'Revoke')[], spec: object = {}, status: object = {}): Response {
  const item = credential(TEAM, { team: TEAM, person: 'jane', ...spec })
  for (const operation of operations) write(item, operation, 'jane')
  Object.assign(item.status, status)
  return Response.json({ apiVersion, kind: 'Credential', ...item })
}

test.each([
  [['Mint', 'Mint'], {}, `kubectl revoke ${TEAM} -n db`],
  [['Mint', 'Revoke', 'Mint', 'Mint'], {}, `kubectl revoke ${TEAM} -n db`],
  [['Mint', 'Mint'], { slot: 1 }, `kubectl revoke ${TEAM} --id=id-3 -n db`],
  [['Mint', 'Revoke', 'Mint'], {}, undefined],
  [['Mint', 'Mint', 'Revoke'], {}, undefined],
] as const)(
  'after %j with %j, the command that terminates the session is %s',
  async (operations, spec, command) => {
    const { code, stderr } = await revokeReplaced(() => after(operations, spec))
    const warning = expect.stringMatching(new RegExp(`may still have a session.*\n.*\n  ${command}\n$`))
    expect([code, stderr]).toEqual([0, command ? warning : ''])
  },
)

test('it exits with 9 beside an unlisted standby, even if the next job has taken the slot', async () => {
  const read = () => after(['Mint', 'Revoke', 'Mint'], { slot: 1 }, { hasUnlistedReplicas: true })
  expect(await revokeReplaced(read)).toMatchObject({
    code: 9,
    stderr: expect.stringContaining('spec.server.replicas'),
  })
})
