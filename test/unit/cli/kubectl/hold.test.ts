/** test/processes/kubectl/session.test.ts has the signals, and test/control-plane/kubectl-member.test.ts the tunnel. */
import { existsSync, readFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { holdCredentials } from '../../../../cli/kubectl/hold.ts'
import type { Credential, Issued } from '../../../../src/client/client.ts'

const TUNNEL = { host: '127.0.0.1', port: 15432 }
const LOGIN = { username: 'web', password: 'hunter2', issuedAt: '2026-01-01T00:00:00Z' }

interface More {
  readonly tunnel?: typeof TUNNEL
  readonly revokes?: boolean
  readonly read?: Parameters<typeof holdCredentials>[1]['read']
}

function hold(status: Partial<Issued['status']>, more: More = {}) {
  let connect: () => unknown = () => undefined
  const onConnection = (listener: () => void) => {
    connect = listener
  }
  const interruption = new AbortController()
  const output = { stdout: '', said: [] as string[] }
  const minted = { metadata: { name: 'web', namespace: 'db' }, status: { ...LOGIN, ...status } }
  const ended = holdCredentials(minted, {
    tunnel: more.tunnel && { ...more.tunnel, onConnection },
    read: more.read ?? expect.unreachable,
    revokes: more.revokes ?? true,
    signal: interruption.signal,
    print: async (text) => {
      output.stdout += text
    },
    say: (line) => void output.said.push(line),
  })
  function interrupt(): Promise<number> {
    interruption.abort('SIGINT')
    return ended
  }
  return { output, interrupt, connect: () => connect() }
}

test("shows the tunnel's address, a mode that works through it, and a CA that lasts until the end", async () => {
  const address = 'postgresql://orders.db.svc/app?connect_timeout=5'
  const { output, interrupt } = hold({ address, tls: { mode: 'verify-full', ca: 'PEM' } }, { tunnel: TUNNEL })
  const [, caFile = ''] = /^sslrootcert: (.*)$/m.exec(output.stdout) ?? []
  expect(output.stdout.split('\n')).toEqual([
    'host: 127.0.0.1',
    'port: 15432',
    'database: app',
    'username: web',
    'password: hunter2',
    'sslmode: verify-ca',
    `sslrootcert: ${caFile}`,
    'options: connect_timeout=5',
    '',
  ])
  expect(readFileSync(caFile, 'utf8')).toBe('PEM')
  expect(await interrupt()).toBe(130)
  expect(existsSync(caFile)).toBe(false)
  expect(output.said.join()).not.toContain('hunter2')
})

test('reports a missing address, and does not announce a revocation that will not happen', async () => {
  const { output, interrupt } = hold({}, { revokes: false })
  await interrupt()
  expect(output).toEqual({
    stdout: 'username: web\npassword: hunter2\n',
    said: [expect.stringContaining('add --forward'), 'Ctrl-C will not revoke the password.'],
  })
})

const holding = (password: object, person?: string) =>
  ({
    ok: true,
    value: { spec: { person }, status: { password, history: [] } } as unknown as Credential,
  }) as const

test('reports a password that has expired as expired', async () => {
  const expired = { id: 'b', origin: 'Revoked', at: '2026-03-01T12:00:00Z', by: 'system:mintonce:expiry' }
  const read = async () => holding(expired)
  const { output, interrupt, connect } = hold({ id: 'a' }, { tunnel: TUNNEL, read })
  await connect()
  expect(output.said.at(-1)).toContain('The password expired at 2026-03-01T12:00:00Z.')
  await interrupt()
})

test('reports a password that the deletion of its AccountSet has ended', async () => {
  const status = { password: { id: 'a', origin: 'Minted' }, history: [{}], lockedAt: '2026-03-01T12:00:00Z' }
  const read = async () => ({ ok: true, value: { spec: {}, status } as unknown as Credential }) as const
  const { output, interrupt, connect } = hold({ id: 'a' }, { tunnel: TUNNEL, read })
  await connect()
  expect(output.said.at(-1)).toMatch(/^The password no longer works: .* AccountSet was deleted/)
  await interrupt()
})

test.each([
  ['Revoked', 'The password has been revoked by root. For a new one'],
  ['Minted', 'The password has been replaced by root. For a new one'],
])(
  'reports once, when a client connects, that the password has been replaced (%s)',
  async (origin, notice) => {
    const read = vi.fn<NonNullable<More['read']>>()
    const { output, interrupt, connect } = hold({ id: 'a', person: 'jane' }, { tunnel: TUNNEL, read })
    const notices = () => output.said.filter((line) => line.includes('has been'))

    const tellNothing = [
      holding({ id: 'a', origin: 'Minted' }, 'jane'),
      holding({ id: 'b', origin }, 'jane.doe'),
      { ok: false, code: 3, lines: ['forbidden'] } as const,
    ]
    for (const answer of tellNothing) {
      read.mockResolvedValue(answer)
      await connect()
    }
    expect(notices()).toEqual([])

    read.mockClear().mockResolvedValue(holding({ id: 'b', origin, by: 'root' }, 'jane'))
    await Promise.all([connect(), connect()])
    await connect()
    expect(notices()).toEqual([expect.stringContaining(notice)])
    expect(read).toHaveBeenCalledOnce()
    await interrupt()
  },
)

test.each([
  ['the same member has minted', { origin: 'Minted', by: 'jane' }, true],
  ['the same member has revoked', { origin: 'Revoked', by: 'jane' }, false],
  ['somebody else has minted', { origin: 'Minted', by: 'root' }, false],
])('decides whether to suggest printenv after %s', async (_, password, suggests) => {
  const read = async () => holding({ id: 'b', ...password }, 'jane')
  const { output, interrupt, connect } = hold({ id: 'a', person: 'jane' }, { tunnel: TUNNEL, read })
  await connect()
  expect(output.said.join().includes('-- printenv DB_PASSWORD')).toBe(suggests)
  await interrupt()
})
