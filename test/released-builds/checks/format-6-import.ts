/** Follows the steps in a folder that a released `mintonce import` wrote, with today's commands and controllers. `verify` and `finish` must understand it too. */
import { globSync } from 'node:fs'
import { cp, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { installPostgresql } from '../../support/databases/postgresql.ts'
import { runOnce } from '../../support/databases/server.ts'
import { decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import { imported, madeAt, pathOf, superuser } from '../../support/samples/stored-grants.ts'
import type { RealCluster } from '../control-plane.ts'
import { createAdminSecret } from '../operator.ts'
import type { StoredServer } from '../stored-server.ts'

/** The name of the namespace, the folder, the AccountSet and the database. */
export const IMPORTED = 'blog'

/** Recreates what `import` found, with the port of this server. Returns the directory that contains the folder. */
async function prepare({ admin, plane }: RealCluster, { endpoint }: StoredServer): Promise<string> {
  const withPort = (text: string) =>
    text.replace(new RegExp(`(?<=127\\.0\\.0\\.1(:| -p ))${imported.port}`, 'g'), String(endpoint.port))

  await admin.create('/api/v1/namespaces', { metadata: { name: IMPORTED } })
  const set = { metadata: { namespace: IMPORTED }, spec: { server: { adminSecret: 'blog-admin' } } }
  await createAdminSecret(admin, set, { endpoint: { ...endpoint, ...superuser } })
  await plane.apply(JSON.parse(withPort(JSON.stringify(imported.workloads))))

  const directory = await mkdtemp(join(plane.folder, 'import.'))
  await cp(plane.kubeconfig, join(directory, 'kubeconfig'))
  await cp(pathOf(IMPORTED), join(directory, IMPORTED), { recursive: true })
  for (const file of globSync(join(directory, IMPORTED, '*.*')))
    await writeFile(file, withPort(await readFile(file, 'utf8')))
  return directory
}

/** This cluster has no node, so a rollout never finishes. */
async function readSteps(): Promise<readonly string[]> {
  const readme = await readFile(pathOf(`${IMPORTED}/README.md`), 'utf8')
  const commands = readme.match(/(?<=^ *)(sh|kubectl) .*/gm) ?? []
  return commands.filter((line) => !line.includes('rollout status'))
}

/** Connects as a new pod of the Deployment would. */
async function connectAs({ admin }: RealCluster, server: StoredServer, deployment: string) {
  const { spec } = await admin.get(`/apis/apps/v1/namespaces/${IMPORTED}/deployments/${deployment}`)
  const { name, key } = spec.template.spec.containers[0].env[0].valueFrom.secretKeyRef
  const { data } = await admin.get(`/api/v1/namespaces/${IMPORTED}/secrets/${name}`)
  const { username, password, port, pathname } = new URL(decode(data[key]))
  expect(username).toBe(`${deployment}-a`)
  return server.connect(username, password, { port: Number(port), database: pathname.slice(1) })
}

/** An operator must be serving the namespace. */
export async function expectImportApplies(cluster: RealCluster, server: StoredServer): Promise<void> {
  const directory = await prepare(cluster, server)
  const controller = await startProgram(
    cluster.helperAt('today', Date.parse(madeAt), [`--namespace=${IMPORTED}`]),
    { ready: /"event":"started"/ },
  )
  onTestFinished(async () => void (await controller.stop()))

  const psql = (await installPostgresql('conda-forge')).commandOf('psql', []).flat().at(-1) ?? ''
  const bash = await cluster.shell({ release: '4e1a3021', tools: 'today', server: 'today' })
  const check = `mintonce check ${IMPORTED}/accountset.yaml ${IMPORTED}/logins.yaml`
  const { username, password } = imported.applicationUser
  expect(await server.admits(username, password)).toBe(true)
  const steps = await readSteps()
  const verify = `mintonce import verify ${IMPORTED} --kubeconfig=kubeconfig`
  const move = steps.findIndex((line) => line.includes(' patch '))
  const finish = `mintonce import finish ${IMPORTED} --kubeconfig=kubeconfig`
  for (const line of [check, ...steps.toSpliced(move, 0, verify, `! ${finish}`), finish]) {
    const { code, stdout, stderr } = await bash('-c', `cd ${directory}; PATH=$PATH:${dirname(psql)}; ${line}`)
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0)
  }
  expect(await server.admits(username, password)).toBe(false)

  await runOnce(
    await connectAs(cluster, server, 'editor'),
    "INSERT INTO posts (title) VALUES ('second')",
    'ALTER TABLE posts ADD COLUMN body text',
  )
  const feed = await connectAs(cluster, server, 'feed')
  onTestFinished(feed.close)
  expect(await feed.query('SELECT title FROM posts ORDER BY id')).toEqual([
    { title: 'first' },
    { title: 'second' },
  ])
  await expect(feed.query('DELETE FROM posts')).rejects.toThrow('permission denied')
}
