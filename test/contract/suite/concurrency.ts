import { describe, expect, test } from 'vitest'
import { decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import type { Answer } from '../tenant.ts'

/** Runs `count` calls, `width` at a time. */
async function many(count: number, width: number, call: () => Promise<Answer>): Promise<readonly Answer[]> {
  const answers: Answer[] = []
  let started = 0
  const lane = async () => {
    while (started < count) {
      started += 1
      answers.push(await call())
      // Yield as a network call would. Otherwise one in-process lane could starve the others until they time out.
      await new Promise(setImmediate)
    }
  }
  await Promise.all(Array.from({ length: width }, lane))
  return answers
}

const passwordOf = ({ body }: Answer): string => body.status.password

export function concurrency({ tenant }: Contract): void {
  describe('concurrency', () => {
    test('of 100 mints with the same precondition, exactly one succeeds and its password is stored', async () => {
      const acme = await tenant()
      await acme.release('Postgres', 'orders', { users: { web: {} } })
      await acme.mint('postgres-orders.web')
      const { resourceVersion } = (await acme.get('postgres-orders.web')).body.metadata
      const body = { spec: { preconditions: { resourceVersion } } }
      const answers = await many(100, 32, () => acme.mint('postgres-orders.web', { body }))

      const minted = answers.filter(({ status }) => status === 201)
      expect(answers.filter(({ status }) => status !== 409)).toEqual(minted)
      expect(minted).toHaveLength(1)
      expect(answers.filter(({ status, text }) => status !== 201 && text.includes('password":'))).toEqual([])
      const stored = decode((await acme.secret('postgres-orders.web')).data.password)
      expect(minted.map((answer) => accepts(stored, passwordOf(answer)))).toEqual([true])
    })

    test('without a precondition, every successful mint is recorded and only one password works', async () => {
      const acme = await tenant()
      await acme.release('MariaDB', 'shop', { users: { app: {} } })
      const answers = await many(64, 16, () => acme.mint('mariadb-shop.app'))
      const minted = answers.filter(({ status }) => status === 201)
      expect(minted.length).toBeGreaterThan(0)
      expect(answers.filter(({ status }) => status !== 201 && status !== 409)).toEqual([])
      const stored = decode((await acme.secret('mariadb-shop.app')).data.password)
      expect(minted.filter((answer) => accepts(stored, passwordOf(answer)))).toHaveLength(1)
      const { history } = (await acme.get('mariadb-shop.app')).body.status
      expect(history).toHaveLength(Math.min(10, minted.length))
    })
  })
}
