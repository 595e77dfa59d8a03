import { describe, expect, test } from 'vitest'
import { ASK, LEAKED, start } from './terminal.ts'

describe('with a server that may belong to another cluster', () => {
  async function startWith(is: 'same' | 'different' | 'absent' | 'unknown', hasRecordedPassword: boolean) {
    const started = await start()
    Object.assign(started.services, {
      serverCheck: { url: 'https://mintonce.example.org', compare: async () => ({ is, why: 'a reason' }) },
    })
    if (!hasRecordedPassword)
      started.hooks.editCredential = ({ status }) => Object.assign(status.password, { id: 'another' })
    const writes: string[] = []
    const { revoke } = started.services.mintonce
    started.services.mintonce.revoke = (name) => {
      writes.push(name.name)
      return revoke(name)
    }
    return { ...started, writes }
  }

  test.each([
    ['same', false],
    ['absent', true],
    ['unknown', true],
  ] as const)(
    '--leaked revokes if the Secret is %s, and the password is recorded: %s',
    async (is, isRecorded) => {
      const { run, writes } = await startWith(is, isRecorded)
      await run({ ...LEAKED, timeoutMs: undefined })
      expect(writes).toHaveLength(2)
    },
  )

  test.each([
    ['different', true, 'belongs to another cluster'],
    ['absent', false, 'belongs to another cluster'],
    ['unknown', false, 'cannot check'],
  ] as const)(
    '--leaked stops if the Secret is %s, and the password is recorded: %s',
    async (is, isRecorded, cause) => {
      const { run, writes, world } = await startWith(is, isRecorded)
      const { spec } = structuredClone(world.login)
      expect(await run(LEAKED)).toMatchObject({ code: 1, stderr: expect.stringContaining(cause) })
      expect({ writes, spec: world.login.spec }).toEqual({ writes: [], spec })
    },
  )

  test('through a tunnel, a rejected token stops the command, without advice for an outage', async () => {
    const { run, services } = await startWith('same', true)
    const failure = { kind: 'status', code: 401, message: 'the token expired' }
    Object.assign(services, {
      serverCheck: { isTunneled: true },
      mintonce: { get: async () => ({ ok: false, failure }) },
    })
    expect(await run(LEAKED)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^[^\n]*the token expired\. Nothing was revoked or rotated$/),
    })
  })

  test('an ordinary rotation needs no proof, but stops for another cluster', async () => {
    expect((await (await startWith('unknown', false)).run(ASK)).code).toBe(0)
    expect((await (await startWith('different', true)).run(ASK)).code).toBe(1)
  })
})
