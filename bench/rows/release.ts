/**
 * This build's mint service and operator against the last release's, each with a team of 1,000 people on a real
 * PostgreSQL server. Needs Linux.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { codeOf } from '../../src/core/error-code.ts'
import {
  type AccountSetPlace,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { registerApiService } from '../../test/support/control-plane/api-service.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { startEntry } from '../../test/support/processes/entry.ts'
import { startProgram } from '../../test/support/processes/program.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { type Bench, inPairs, inRounds, type Row, readCpuMs, timed } from '../measure.ts'
import { workFolder } from '../servers.ts'
import { createTeam } from './team.ts'

/** An operator checks each person once in this time. */
const RESYNC_SECONDS = 5
const RESYNCS_PER_SAMPLE = 2
const REQUEST_PLAN = { rounds: 81, warmUp: 3, pauseMs: 200 }

export const release: Row = async (bench) => {
  const size = bench.isQuick ? 2 : 1000
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const ours = await startSide(bench, place, { namespace: 'ours', folder: await workFolder(bench), size })
  const released = await startSide(bench, place, {
    namespace: 'last',
    folder: await buildRelease(LAST_RELEASE),
    size,
  })

  const mints = await inPairs(bench, REQUEST_PLAN, { ours: ours.timeMint, baseline: released.timeMint })
  const { both } = await inRounds(
    bench,
    { rounds: 15, warmUp: 0 },
    { both: () => Promise.all([ours.measureRound(), released.measureRound()]) },
  )
  const rounds = { ours: both.map(([cost]) => cost), baseline: both.map(([, cost]) => cost) }
  // Last, so that every person has a password during the idle rounds.
  const revocations = await inPairs(bench, REQUEST_PLAN, {
    ours: ours.timeRevocation,
    baseline: released.timeRevocation,
  })
  const common = { against: `release ${LAST_RELEASE}`, goal: 1.1 }
  return [
    { what: `from a later mint to Applied, among ${size} people`, ...common, ...mints },
    {
      what: `from revoking a password with an open session to Applied, among ${size} people`,
      ...common,
      ...revocations,
    },
    { what: `CPU time of an idle round over ${size} people`, ...common, ...rounds },
  ]
}

interface Side {
  readonly namespace: string
  /** Has the build in `dist`. */
  readonly folder: string
  readonly size: number
}

/** Each side has its own API group, so that both can share one kube-apiserver. */
export async function startMintService(
  bench: Bench,
  { plane }: AccountSetPlace,
  { namespace, folder }: Omit<Side, 'size'>,
) {
  const group = `${namespace}.example.org`
  const tls = await plane.serverCertificateFor([`mintonce.${namespace}.svc`, 'localhost'])
  const tokenFile = join(plane.folder, `${namespace}.token`)
  await writeFile(tokenFile, await plane.tokenOf('mintonce', 'mintonce'))
  const service = await startEntry(
    { forProcess: async () => ({ url: plane.url, caFile: plane.caFile, tokenFile }) },
    {
      MINTONCE_API_GROUP: group,
      MINTONCE_TLS_CERT_FILE: tls.certFile,
      MINTONCE_TLS_KEY_FILE: tls.keyFile,
      MINTONCE_FRONT_PROXY: 'on',
      MINTONCE_EXPIRY: 'tick',
    },
    { file: join(folder, 'dist/node.js') },
  )
  bench.atEnd(service.stop)
  await registerApiService(plane, service.port, group, { namespace, name: 'mintonce' })
  return { group, pid: service.pid }
}

async function startSide(bench: Bench, place: AccountSetPlace, side: Side) {
  const { namespace, folder, size } = side
  const server = await startPostgresql('debian')
  bench.atEnd(server.stop)
  await place.createNamespace(namespace, server.endpoint)
  const flags = [
    `--kubeconfig=${place.kubeconfig}`,
    `--namespace=${namespace}`,
    `--resync=${RESYNC_SECONDS}s`,
  ]
  const operator = await startProgram([process.execPath, join(folder, 'dist/cli.js'), 'operator', ...flags], {
    ready: /"started"/,
  })
  bench.atEnd(operator.stop)
  const { group } = await startMintService(bench, place, side)
  const { mintNext: mint } = await createTeam(bench, place, namespace, size, group)

  const timeMint = () =>
    timed(async () => {
      const { applied } = await mint({ waitSeconds: 30 })
      if (!applied) throw new Error(`the operator in the namespace ${namespace} has not applied a mint`)
    })

  async function timeRevocation(): Promise<number> {
    const { username, password = '', revoke } = await mint({ waitSeconds: 30 })
    const session = await server.connect(username, password)
    await sleep(REQUEST_PLAN.pauseMs)
    return timed(async () => {
      const revoked = await revoke()
      if (!revoked.ok) throw new Error(revoked.failure.message)
      if (!revoked.value.status.applied)
        throw new Error(`the operator in the namespace ${namespace} has not applied a revocation`)
    }).finally(session.close)
  }

  /** The CPU time of the operator, and of its sessions on the server. */
  async function measureRound(isRetry = false): Promise<number> {
    const sessions = await server.asAdmin("SELECT pid FROM pg_stat_activity WHERE usename = 'mintonce'")
    const pids = [Number(operator.pid), ...sessions.map(({ pid }) => Number(pid))]
    const resyncs = bench.isQuick ? 1 : RESYNCS_PER_SAMPLE
    try {
      const before = await readCpuMs(pids)
      await sleep(resyncs * RESYNC_SECONDS * 1000)
      return ((await readCpuMs(pids)) - before) / resyncs
    } catch (error) {
      // The operator replaces its session every minute, and a process that has ended shows no time.
      if (isRetry || codeOf(error) !== 'ENOENT') throw error
      return measureRound(true)
    }
  }
  return { timeMint, timeRevocation, measureRound }
}
