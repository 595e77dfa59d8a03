/** How long a person waits for `kubectl mint`, on a CloudNativePG database. This row runs on the test node. */
import { execFile, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { ROOT } from '../../test/support/root.ts'
import { installEngines } from '../../test/support/tools/debian.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { countPluginRuns } from '../credential-plugin.ts'
import type { Figure } from '../figures.ts'
import { type Bench, inPairs, inRounds, type Row, timed } from '../measure.ts'
import { bundleBare } from '../servers.ts'
import { installAccountSet } from './account-sets.ts'
import { GROUP, standaloneInstallation } from './pods.ts'

const TEAM = 'session.people'
const QUERY = ['app', '-Atc', 'select 6 * 7']
const WAIT = ['mint', TEAM, '--wait']
const GET = ['get', 'credentials.credentials.cozystack.io', TEAM]
const PLAN = { rounds: 30, warmUp: 6, pauseMs: 300 }
const EXEC = 'kubectl exec -- psql'

/** Returns an environment in which kubectl finds the clone's plug-ins, and the floor as `kubectl bare`. */
async function withPlugins(bench: Bench): Promise<NodeJS.ProcessEnv> {
  const bundle = await bundleBare(bench, 'plugin')
  const folder = dirname(bundle)
  const script = `#!/bin/sh\nexec '${process.execPath}' '${bundle}' "$@"\n`
  await writeFile(join(folder, 'kubectl-bare'), script, { mode: 0o755 })
  return {
    ...process.env,
    PATH: [join(ROOT, 'bin'), folder, process.env.PATH].join(delimiter),
    TMPDIR: folder,
  }
}

/** The milliseconds from the start of kubectl until psql prints its answer. It then waits for kubectl's end. */
async function timeAnswer(args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const start = performance.now()
  const kubectl = spawn('kubectl', args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
  const ended = Promise.all([once(kubectl, 'exit'), text(kubectl.stderr)])
  await once(kubectl.stdout, 'readable')
  const time = performance.now() - start
  const [stdout, [[code], stderr]] = await Promise.all([text(kubectl.stdout), ended])
  if (code !== 0 || stdout !== '42\n')
    throw new Error(`kubectl ${args[0]} ended with ${code}: ${stdout}${stderr}`)
  return time
}

const runKubectl = (args: readonly string[], env: NodeJS.ProcessEnv) =>
  promisify(execFile)('kubectl', args, { env })

async function countLogins(
  bench: Bench,
  what: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<Figure> {
  const count = (command: readonly string[]) => () =>
    countPluginRuns((KUBECONFIG) => runKubectl(command, { ...env, KUBECONFIG }))
  const runs = await inPairs(bench, { rounds: 5, warmUp: 0 }, { ours: count(args), baseline: count(GET) })
  return { what: `credential plugin, for ${what}`, against: 'kubectl get', unit: 'runs', goal: 1, ...runs }
}

export const session: Row = async (bench) => {
  await standaloneInstallation(bench)
  await installAccountSet(bench, 'session', randomUUID())
  const [{ psql }, env] = await Promise.all([installEngines(), withPlugins(bench)])
  const credential = `${GROUP}/namespaces/default/credentials/${TEAM}`
  const pod = '/api/v1/namespaces/default/pods/orders-1'
  const releasedBin = join(await buildRelease(LAST_RELEASE), 'bin')
  const releasedEnv = { ...env, PATH: [releasedBin, env.PATH].join(delimiter) }
  const { ours, released, floor, exec } = await inRounds(bench, PLAN, {
    ours: () => timeAnswer(['mint', TEAM, '--', psql, ...QUERY], env),
    released: () => timeAnswer(['mint', TEAM, '--', psql, ...QUERY], releasedEnv),
    floor: () => timeAnswer(['bare', credential, pod, psql, ...QUERY], env),
    exec: () => timeAnswer(['exec', 'orders-1', '-c', 'postgres', '--', 'psql', ...QUERY], env),
  })
  const waited = await inPairs(bench, PLAN, {
    ours: () => timed(() => runKubectl(WAIT, env)),
    baseline: () => timed(() => runKubectl(GET, env)),
  })
  return [
    { what: 'kubectl mint -- psql, to the first answer', against: EXEC, goal: 2.5, ours, baseline: exec },
    { what: 'to the first answer', against: 'the floor', ours, baseline: floor },
    { what: 'to the first answer', against: `release ${LAST_RELEASE}`, goal: 1.05, ours, baseline: released },
    { what: 'floor: to the first answer', against: EXEC, ours: floor, baseline: exec },
    { what: 'kubectl mint --wait', against: 'kubectl get', goal: 4, ...waited },
    await countLogins(bench, 'kubectl mint --wait', WAIT, env),
    await countLogins(bench, 'kubectl mint -- psql', ['mint', TEAM, '--', psql, ...QUERY], env),
  ]
}
