/**
 * The promise, in random histories on real servers: once the status has settled, a password or right that should have
 * ended either fails, or the status names that user. `model/history.ts` has the steps, and `model/promise.ts` the rule.
 */
import { afterAll, beforeAll, describe, onTestFinished, test } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { sized } from '../../support/soak.ts'
import { createKit } from './kit.ts'
import { describeStep, drawHistory } from './model/history.ts'
import { openPlay } from './model/play.ts'
import { findBrokenPromises } from './model/promise.ts'

const HISTORIES = sized({ usual: 3, soak: 60 })
const STEPS = sized({ usual: 16, soak: 30 })

const REPLAYED = process.env.MINTONCE_FUZZ_SEED
const SEEDS = REPLAYED ? [Number(REPLAYED)] : Array.from({ length: HISTORIES }, (_, index) => index + 1)

const SERVERS = [
  // From version 16 on, each grant of a role has a grantor.
  ['PostgreSQL 18', 'postgresql', () => startPostgresql('conda-forge')],
  ['MariaDB', 'mariadb', () => startMariadb()],
] as const

describe.each(SERVERS)('%s', (name, engine, start) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  test.each(SEEDS)('keeps the promise in history %i', async (seed) => {
    const play = await openPlay(kit)
    onTestFinished(play.close)
    const played: string[] = []
    try {
      for (const step of drawHistory(seed, STEPS)) {
        played.push(describeStep(step))
        await play.take(step)
        const broken = step.do === 'settle' ? await findBrokenPromises(play) : []
        if (broken.length > 0) throw new Error(broken.join('\n'))
      }
    } catch (cause) {
      const variables = `${sized({ usual: '', soak: 'SOAK=1 ' })}MINTONCE_FUZZ_SEED=${seed}`
      const replay = `replay it: ${variables} npm run test:engines -- account-sets/model -t '${name}'`
      const status = `the status: ${JSON.stringify(play.cluster.status())}`
      throw new Error(
        [cause instanceof Error ? cause.message : cause, replay, ...played, status].join('\n'),
        { cause },
      )
    }
  })
})
