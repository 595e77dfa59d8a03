/** `kubectl-mint --server`, from spawn until it exits. The mint service uses the in-memory API, so the client dominates. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { TENANT } from '../../cli/sandbox/example.ts'
import { createAuthority } from '../../test/support/certificates.ts'
import { serveCommand } from '../../test/support/processes/cli.ts'
import { succeed } from '../../test/support/processes/command.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { inRounds, type Row } from '../measure.ts'
import { bundleBare, workFolder } from '../servers.ts'

const CREDENTIAL = 'postgres-orders.web'
const MINT = `/apis/core.cozystack.io/v1alpha1/namespaces/${TENANT}/credentials/${CREDENTIAL}/mint`

/** Returns the milliseconds until a script has printed a password and exited. */
async function measure(...args: readonly string[]): Promise<number> {
  const from = performance.now()
  const printed = await succeed(process.execPath, args)
  const elapsed = performance.now() - from
  if (!/^\w{32}\n$/.test(printed)) throw new Error(`${args[0]} printed no password`)
  return elapsed
}

export const direct: Row = async (bench) => {
  const [folder, bare] = [await workFolder(bench), await bundleBare(bench, 'caller')]
  const releasedFolder = await buildRelease(LAST_RELEASE)
  const tokenFile = join(folder, 'caller.token')
  await writeFile(tokenFile, 'tenant-admin')
  const authority = await createAuthority(folder, 'direct')
  const { certFile, keyFile } = await authority.serverFor(['127.0.0.1'])

  async function compare(what: string, env: Record<string, string>, caFile?: string) {
    const { origin, stop } = await serveCommand([], {
      entry: join(import.meta.dirname, '../../dist/cli.js'),
      env,
    })
    bench.atEnd(stop)
    const flags = [
      `--server=${origin}`,
      `--token-file=${tokenFile}`,
      ...(caFile ? [`--ca-file=${caFile}`] : []),
    ]
    const mintWith = (build: string) => () =>
      measure(join(build, 'dist/kubectl-mint.js'), CREDENTIAL, '-n', TENANT, '-o', 'password', ...flags)
    const { ours, released, script } = await inRounds(
      bench,
      { rounds: 40 },
      {
        ours: mintWith(folder),
        released: mintWith(releasedFolder),
        script: () => measure(bare, origin, MINT, tokenFile, ...(caFile ? [caFile] : [])),
      },
    )
    return [
      { what, against: 'a bare script', goal: 1.5, ours, baseline: script },
      { what, against: `release ${LAST_RELEASE}`, goal: 1.05, ours, baseline: released },
    ]
  }
  const tls = { MINTONCE_TLS_CERT_FILE: certFile, MINTONCE_TLS_KEY_FILE: keyFile }
  return [
    ...(await compare('kubectl-mint --server, over HTTPS', tls, authority.certFile)),
    ...(await compare('kubectl-mint --server, over HTTP on loopback', {})),
  ]
}
