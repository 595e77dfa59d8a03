/**
 * `npm run bench [-- --only mint,start] [--except pods] [--quick]` prints the figures behind docs/reference/performance.md, and its progress on stderr.
 * `--quick` only shows that the rows run. The exit code is 1 if a row fails, but never because of a missed goal.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism, cpus, loadavg } from 'node:os'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { command } from '../test/support/processes/command.ts'
import { installEngines } from '../test/support/tools/debian.ts'
import { program } from '../test/support/tools/programs.ts'
import { type Line, table } from './figures.ts'
import { type Report, runRows, say } from './measure.ts'
import { IN_PODS, IN_PROCESSES } from './rows/index.ts'

const ALL = Object.keys({ ...IN_PODS, ...IN_PROCESSES })
const FAILED: Line = { what: 'the row has failed', result: 'failed' }

function readOptions() {
  try {
    const { only, except, quick } = parseArgs({
      options: { quick: { type: 'boolean' }, only: { type: 'string' }, except: { type: 'string' } },
    }).values
    const names = only?.split(',') ?? ALL
    const leftOut = except?.split(',') ?? []
    const unknown = [...names, ...leftOut].find((name) => !ALL.includes(name))
    if (unknown !== undefined) throw new Error(`there is no row "${unknown}"`)
    return {
      chosen: ALL.filter((name) => names.includes(name) && !leftOut.includes(name)),
      isQuick: quick === true,
    }
  } catch (error) {
    console.error(
      `bench: ${(error as Error).message}\nUse --quick, or --only or --except with some of ${ALL}`,
    )
    return process.exit(2)
  }
}

const { chosen, isQuick } = readOptions()
// Compiling it takes minutes, which a quick run should not spend.
if (!isQuick) process.env.TEST_ETCD = 'newest'
const [load = 0] = loadavg()
const steps = new Map<string, string>()
const results = new Map<string, readonly Line[]>()
const failed = new Set<string>()

function hear(report: Report): void {
  const { row } = report
  if ('step' in report) {
    steps.set(row, report.step)
    return
  }
  steps.delete(row)
  if ('error' in report) {
    failed.add(row)
    // `.ci/run` repeats the lines with this prefix at its end.
    for (const line of `the row ${row}: ${report.error}`.split('\n')) console.error(`failure: ${line}`)
  } else {
    results.set(row, report.figures)
    // The final table is never printed if the run is interrupted.
    say(`${row} is done:\n${table(new Map([[row, report.figures]]))}`)
  }
}

/** Only the node's own processes reach its network, so one process runs all these rows there. It needs root. */
async function runInPods(): Promise<void> {
  const names = chosen.filter((name) => name in IN_PODS)
  const [first] = names
  if (first === undefined) return
  let error = 'the test node ended before this row'
  try {
    hear({ row: first, step: 'starting the test node' })
    // The node cannot download anything.
    await installEngines()
    const inside = [process.execPath, 'bench/on-node.ts', String(isQuick), ...names]
    const child = spawn(process.execPath, ['test/support/node/run.ts', ...inside], {
      // In the shell of `npm run node`, use that node. Never use another cluster.
      env: { ...process.env, ...(!process.env.ON_TEST_NODE && { TEST_IMAGE: '' }) },
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    process.once('exit', () => child.kill())
    createInterface({ input: child.stdout }).on('line', (line) =>
      line.startsWith('{"row":') ? hear(JSON.parse(line)) : console.error(line),
    )
    await once(child, 'close')
  } catch (thrown) {
    error = String(thrown)
  }
  for (const row of names) if (!results.has(row) && !failed.has(row)) hear({ row, error })
}

async function describeMachine(): Promise<string> {
  const output = (file: string, ...args: string[]) => command(file, args).then(({ stdout }) => stdout.trim())
  const version = (name: 'kube-apiserver' | 'etcd' | 'vault') =>
    program(name)
      .then((file) => output(file, '--version'))
      .then(
        (text) => `${name} ${/\d+\.\d+\.\d+/.exec(text)}`,
        () => `no ${name}`,
      )
  const programs = await Promise.all([
    version('kube-apiserver'),
    version('etcd'),
    ...(['standalone', 'sets', 'pods', 'confirmed'].some((row) => results.has(row))
      ? [version('vault')]
      : []),
  ])
  const commit = await output('git', 'describe', '--always', '--dirty', '--exclude=*').catch(() => '')
  const machine = `${availableParallelism()} cores of ${cpus()[0]?.model.trim()} (load before: ${load.toFixed(1)})`
  return `Commit ${commit || 'unknown'} on ${machine}, with Node ${process.versions.node}, ${programs.join(', ')}.`
}

// Every child process adds exit listeners.
process.setMaxListeners(0)
setInterval(() => say([...steps].map((each) => each.join(': ')).join('; ') || 'cleaning up'), 10_000)
// The node goes first, while no other control plane runs. A quick run saves time instead.
const inPods = runInPods()
if (!isQuick) await inPods
const inProcesses = Object.entries(IN_PROCESSES).filter(([name]) => chosen.includes(name))
await Promise.all([inPods, runRows(inProcesses, isQuick, hear)])

const linesOf = (row: string) => [...(results.get(row) ?? []), ...(failed.has(row) ? [FAILED] : [])]
console.log(`${table(new Map(chosen.map((row) => [row, linesOf(row)])))}\n`)
console.log(isQuick ? 'A quick run: these figures mean nothing.' : await describeMachine())
say(failed.size > 0 ? `failed: ${[...failed].join(', ')}` : 'done')
process.exit(failed.size > 0 ? 1 : 0)
