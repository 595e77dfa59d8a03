/**
 * The promise, in random histories on real servers: once the status has settled, a password, session or privilege
 * that should have ended is gone, or the status names that user. `model/history.ts` has the steps, and
 * `model/promise.ts` the rules.
 */
import { afterAll, beforeAll, describe, onTestFinished, test } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { DatabaseServer, Replica } from '../../support/databases/server.ts'
import { sized } from '../../support/soak.ts'
import { createKit } from './kit.ts'
import { drawHistory } from './model/draw.ts'
import { describeStep } from './model/history.ts'
import { openPlay } from './model/play.ts'
import { takeAndCheck } from './model/promise.ts'

const HISTORIES = sized({ usual: IS_USUAL_RUN ? 2 : 4, soak: 60 })
const STEPS = 30
/** Each revocation waits a few seconds for a paused replica. */
const WITH_REPLICA = { histories: sized({ usual: IS_USUAL_RUN ? 1 : 2, soak: 20 }), steps: 16 }

const REPLAYED = process.env.MINTONCE_FUZZ_SEED
const seedsFor = (length: number) =>
  REPLAYED ? [Number(REPLAYED)] : Array.from({ length }, (_, index) => index + 1)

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

  // These come first, because a MariaDB replica repeats all that its primary has ever done.
  describe('with a replica', () => {
    let replica: Replica
    beforeAll(async () => {
      replica = await server.startReplica()
    })
    afterAll(() => replica?.stop())
    test.each(seedsFor(WITH_REPLICA.histories))('preserves the invariants in history %i', (seed) =>
      playHistory(seed, WITH_REPLICA.steps, replica),
    )
  })

  test.each(seedsFor(HISTORIES))('preserves the invariants in history %i', (seed) => playHistory(seed, STEPS))

  async function playHistory(seed: number, steps: number, replica?: Replica): Promise<void> {
    const play = await openPlay(kit, replica)
    onTestFinished(play.close)
    const played: string[] = []
    try {
      for await (const step of drawHistory(seed, steps, play.readState)) {
        played.push(describeStep(step))
        const broken = await takeAndCheck(play, step)
        if (broken.length > 0) throw new Error(broken.join('\n'))
      }
    } catch (cause) {
      const replay = `replay it: MINTONCE_FUZZ_SEED=${seed} npm run test:engines -- account-sets/model -t '${name}'`
      const status = `the status: ${JSON.stringify(play.cluster.status())}`
      throw new Error(
        [cause instanceof Error ? cause.message : cause, replay, ...played, status].join('\n'),
        { cause },
      )
    }
  }
})
