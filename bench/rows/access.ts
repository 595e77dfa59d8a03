/** The CPU time and the peak memory of `mintonce access -A`, as a process of its own. */
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { serveLists } from '../../test/support/in-memory/listed-cluster.ts'
import { kubeconfig } from '../../test/support/network/kubeconfig-file.ts'
import { command } from '../../test/support/processes/command.ts'
import { binding, company, EVERYTHING } from '../../test/support/samples/access.ts'
import { builtFile } from '../../test/support/tools/own-build.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { type Bench, field, inPairs, type Row } from '../measure.ts'

const LIMITS = { seconds: 5, mebibytes: 256 }

/** Prints the figures when the process exits. Its `maxRSS` would include the memory of the process that has forked it. */
const REPORT_USAGE = `data:text/javascript,${encodeURIComponent(`
  import { readFileSync } from 'node:fs'
  process.on('exit', () => {
    const { user, system } = process.cpuUsage()
    const peak = /VmHWM:\\s+(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]
    console.error(JSON.stringify({ seconds: (user + system) / 1e6, mebibytes: peak / 1024 }))
  })`)}`

/** With chosen namespaces, the mint service warns about a list across them, and ignores its limit. */
async function prepare(bench: Bench, size: number, { isRestricted = false, isReleased = false } = {}) {
  const objects = company(size)
  const chosen = new Set<string>(
    objects.filter(({ kind }) => kind === 'AccountSet').map(({ metadata }) => metadata.namespace),
  )
  const marks = [...chosen].map((namespace) => binding(namespace, 'mintonce:accounts', EVERYTHING))
  const list = serveLists([...objects, ...(isRestricted ? marks : [])])
  const server = createServer(async (request, response) => {
    const url = new URL(request.url ?? '', 'http://localhost')
    if (isRestricted && url.pathname.endsWith('v1alpha1/credentials')) {
      url.searchParams.set('limit', 'Infinity')
      response.setHeader('Warning', '299 - "only some namespaces"')
    }
    const answer = await list(new Request(url))
    response.writeHead(answer.status).end(await answer.text())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-access.'))
  bench.atEnd(() => server.close())
  bench.atEnd(() => rm(folder, { recursive: true }))
  const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  const file = await kubeconfig(join(folder, 'kubeconfig'), { cluster })
  const cli = isReleased ? join(await buildRelease(LAST_RELEASE), 'dist/cli.js') : await builtFile('cli.js')
  const args = ['--import', REPORT_USAGE, cli, 'access', '-A', '-o', 'json', `--kubeconfig=${file}`]

  return async (): Promise<typeof LIMITS> => {
    const { code, stdout, stderr } = await command(process.execPath, args)
    if (code !== 0 || JSON.parse(stdout).passwords.length !== 99 * size) throw new Error(stderr)
    return JSON.parse(stderr)
  }
}

export const access: Row = async (bench) => {
  const size = bench.isQuick ? 1 : 10
  const sides = { ours: await prepare(bench, 10 * size), baseline: await prepare(bench, size) }
  const pairs = await inPairs(bench, { rounds: 5, warmUp: 0 }, sides)
  const baseline = await prepare(bench, 10 * size, { isReleased: true })
  const builds = await inPairs(bench, { rounds: 15, warmUp: 1 }, { ours: sides.ours, baseline })
  const restricted = await (await prepare(bench, 10 * size, { isRestricted: true }))()
  const what = '`access -A` of 10,000 Credentials and 5,000 bindings'
  const against = 'a tenth of each'
  const judge = (what: string, samples: readonly (typeof LIMITS)[]) => {
    const seconds = Math.max(...samples.map((sample) => sample.seconds))
    const mebibytes = Math.max(...samples.map((sample) => sample.mebibytes))
    const isMet = seconds <= LIMITS.seconds && mebibytes <= LIMITS.mebibytes
    const limit = `${LIMITS.seconds} s and ${LIMITS.mebibytes} MiB`
    return { what, result: `${seconds.toFixed(1)} s and ${mebibytes.toFixed(0)} MiB`, goal: { limit, isMet } }
  }
  return [
    { what: `CPU time of ${what}`, against, unit: 's', goal: 10, ...field(pairs, 'seconds') },
    { what: 'its peak memory', against, unit: 'MiB', goal: 10, ...field(pairs, 'mebibytes') },
    { what: 'its CPU time', against: LAST_RELEASE, unit: 's', goal: 1.1, ...field(builds, 'seconds') },
    { what: 'its peak memory', against: LAST_RELEASE, unit: 'MiB', goal: 1.1, ...field(builds, 'mebibytes') },
    judge('the highest of those rounds', pairs.ours),
    judge('with chosen namespaces', [restricted]),
  ]
}
