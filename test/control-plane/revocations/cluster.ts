/**
 * A real API server with the Login controller. The mint service runs behind the APIService, as a process that is called
 * directly, as on Knative, and in workerd.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import type { RealApiServer } from '../../support/backends/real-api-server.ts'
import { workerd } from '../../support/backends/workerd.ts'
import { startAccountSetPlace } from '../../support/control-plane/account-set-place.ts'
import { build } from '../../support/control-plane/shipped.ts'
import { succeed } from '../../support/control-plane/stand-ins.ts'
import { startEntry } from '../../support/processes/entry.ts'
import { buildPlugins } from '../../support/processes/plugins.ts'
import { startProgram } from '../../support/processes/program.ts'
import { buildRelease, LAST_RELEASE } from '../../support/tools/releases.ts'

export type Cluster = Awaited<ReturnType<typeof startCluster>>

/** Registers a cleanup. */
export type AtEnd = (stop: () => unknown) => void

export async function startCluster(atEnd: AtEnd) {
  let api!: RealApiServer
  const place = await startAccountSetPlace(async (started) => {
    api = started
    return {}
  })
  atEnd(place.stop)
  const { plane } = place
  const plugins = await buildPlugins()
  atEnd(plugins.remove)
  const kubectl = (line: string) => succeed(plane, line.split(' '))
  async function save(name: string, content: string): Promise<string> {
    const file = join(plane.folder, name)
    await writeFile(file, content)
    return file
  }
  const startController = (...args: string[]) =>
    startProgram([join(plugins.bin, 'mintonce'), ...args], { ready: /"event":"started"/ })

  await plane.apply(await build('deploy/logins', plane))
  await kubectl('wait --for=condition=Established crd --all')
  const config = JSON.parse(await readFile(place.kubeconfig, 'utf8'))
  config.users[0].user.token = await plane.tokenOf('mintonce', 'mintonce-logins')
  const logins = await startController(
    'deliver',
    `--kubeconfig=${await save('logins', JSON.stringify(config))}`,
  )
  atEnd(logins.stop)

  const direct = await startEntry(api, { MINTONCE_EXPIRY: 'timer' })
  const worker = await workerd({ ...api, stop: async () => undefined })
  for (const { stop } of [direct, worker]) atEnd(stop)
  await kubectl('create serviceaccount pipeline')
  await kubectl(
    'create clusterrolebinding pipeline --clusterrole=cluster-admin --serviceaccount=default:pipeline',
  )
  const tokenFlag = `--token-file=${await save('direct.token', await api.tokenOf('default', 'pipeline'))}`

  return {
    ...place,
    startController,
    /** The flags with which a plugin calls the mint service without the APIService. */
    serverFlags: {
      direct: `--server=http://127.0.0.1:${direct.port} ${tokenFlag}`,
      worker: `--server=${worker.origin} ${tokenFlag}`,
    },
    /** The `mintonce` command of the last release. */
    releasedCli: `${process.execPath} ${join(await buildRelease(LAST_RELEASE), 'dist/cli.js')}`,
    /** For the commands, and for examples/curl/mintonce.sh. */
    env: {
      KUBECONFIG: plane.kubeconfig,
      KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
      KUBERC: 'off',
      PATH: [plugins.bin, dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
      CA: plane.caFile,
      AUTH: await save('auth', `Authorization: Bearer ${await plane.tokenOf('default', 'pipeline')}`),
    },
  }
}
