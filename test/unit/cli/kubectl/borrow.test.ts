/** test/control-plane/kubectl-sharing.test.ts has real commands. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Calls } from '../../../../cli/kubectl/calls.ts'
import { type Issue, parsePluginArguments } from '../../../../cli/kubectl/command-line.ts'
import { borrow, needsNewPassword } from '../../../../cli/kubectl/sharing/borrow.ts'
import { lend } from '../../../../cli/kubectl/sharing/loan.ts'
import { listen } from '../../../../cli/kubectl/sharing/sockets.ts'
import { socketFolder } from '../../../support/network/socket-folder.ts'

const at = (time: string) => `2026-01-01T${time}:00Z`
const commandWith = (...flags: readonly string[]) =>
  parsePluginArguments('mint', ['orders.analysts', '--hold', ...flags]) as Issue
const CURRENT = { origin: 'Minted', id: 'a', by: 'jane', at: at('08:00'), expiresAt: at('16:00') }

interface Case {
  readonly flags?: readonly string[]
  readonly now?: string
  /** The TTL that minting would give. */
  readonly ttlHours?: number
  readonly spec?: object
  readonly password?: object
  /** The reason in the history. */
  readonly reason?: string
  readonly failures?: Partial<Calls>
}

async function attempt({
  flags = [],
  now = '09:00',
  ttlHours = 8,
  spec = {},
  password,
  reason,
  failures,
}: Case) {
  const folder = await socketFolder()
  const [dead, silent, lender] = [join(folder, 'dead'), join(folder, 'old'), join(folder, 'lender')]
  onTestFinished(await listen(silent, (socket) => socket.destroy()))
  onTestFinished(
    await listen(lender, lend({ passwordId: 'a', as: undefined }, { password: 'hunter2', keep: false })),
  )
  const status = { password: { ...CURRENT, ...password }, history: [{ reason }] }
  const expiresAt = new Date(Date.parse(at(now)) + ttlHours * 3_600_000).toISOString()
  const calls = {
    get: async () => ({ ok: true, value: { spec, status } }),
    issue: async () => ({
      ok: true,
      value: { status: { person: 'jane', issuedAt: at(now), expiresAt } },
    }),
    ...failures,
  }
  return borrow([dead, silent, lender], {
    command: commandWith(...flags),
    connection: { server: undefined },
    calls: calls as Calls,
  })
}

test.each<[string, Case]>([
  ['without a reason', {}],
  ['with the same reason', { flags: ['--reason=INC-1 '], reason: 'INC-1', spec: { requireReason: true } }],
  ['with half of the TTL left', { now: '12:00' }],
  ['an older password that outlasts a new one', { now: '14:00', ttlHours: 1 }],
])('borrows %s, and keeps the expiry time', async (_, given) => {
  expect(await attempt(given)).toMatchObject({
    value: { status: { password: 'hunter2', id: 'a', issuedAt: CURRENT.at, expiresAt: CURRENT.expiresAt } },
  })
})

test.each<[string, Case]>([
  ['less than half of the TTL is left', { now: '12:01' }],
  ['the lender has asked for a short TTL', { now: '08:00', password: { expiresAt: at('08:04') } }],
  ['the TTL of the team has been raised', { ttlHours: 24 }],
  ['the password was replaced', { password: { id: 'b' } }],
  ['the password was revoked', { password: { origin: 'Revoked' } }],
  ['the Secret was edited', { password: { changedOutside: true } }],
  ['someone else minted the password', { password: { by: 'root' } }],
  ['only the borrower uses --as', { flags: ['--as=jane'] }],
  ['the reason differs', { flags: ['--reason=INC-2'], reason: 'INC-1' }],
  ['only the lender gave a reason', { reason: 'INC-1' }],
  ['a reason has become required', { spec: { requireReason: true } }],
])('does not borrow if %s', async (_, given) => {
  expect(await attempt(given)).toBeUndefined()
})

test.each(['get', 'issue'])('neither borrows nor mints if the call %s fails', async (call) => {
  const failure = { ok: false, code: 7, lines: ['unavailable'] }
  expect(await attempt({ failures: { [call]: async () => failure } })).toBe(failure)
})

test('--keep, --ttl and preconditions require a new password', () => {
  const minting = ['--keep', '--ttl=1h', '--uid=u', '--resource-version=7']
  const flags = [...minting, '--wait=1m', '--forward=svc/db:5432']
  expect(flags.filter((flag) => needsNewPassword(commandWith(flag)))).toEqual(minting)
})
