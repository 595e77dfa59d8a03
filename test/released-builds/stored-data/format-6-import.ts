/** Follows the steps in a folder that a released `mintonce import` wrote, with today's commands and controllers. `verify` and `finish` must understand it too. */
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { installPostgresql } from '../../support/databases/postgresql.ts'
import { runOnce } from '../../support/databases/server.ts'
import { startProgram } from '../../support/processes/program.ts'
import { imported, madeAt, pathOf, superuser } from '../../support/samples/stored-grants.ts'
import type { RealCluster } from '../control-plane.ts'
import { connectAsPod, recreateImport } from '../stored-import.ts'
import type { StoredServer } from '../stored-server.ts'

/** The name of the namespace, the folder, the AccountSet and the database. */
export const IMPORTED = 'blog'

/** This cluster has no node, so a rollout never finishes. */
async function readSteps(): Promise<readonly string[]> {
  const readme = await readFile(pathOf(`${IMPORTED}/README.md`), 'utf8')
  const commands = readme.match(/(?<=^ *)(sh|kubectl) .*/gm) ?? []
  return commands.filter((line) => !line.includes('rollout status'))
}

async function connectAs(cluster: RealCluster, server: StoredServer, deployment: string) {
  const pod = await connectAsPod(cluster, server, IMPORTED, deployment)
  expect(pod.username).toBe(`${deployment}-a`)
  return pod
}

/** An operator must be serving the namespace. */
export async function expectImportApplies(cluster: RealCluster, server: StoredServer): Promise<void> {
  const directory = await recreateImport(cluster, server, {
    ...imported,
    namespace: IMPORTED,
    adminUser: superuser,
    folders: [pathOf(IMPORTED)],
  })
  const controller = await startProgram(
    cluster.helperAt('today', Date.parse(madeAt), [`--namespace=${IMPORTED}`]),
    { ready: /"event":"started"/ },
  )
  onTestFinished(async () => void (await controller.stop()))

  const psql = (await installPostgresql('conda-forge')).commandOf('psql', []).flat().at(-1) ?? ''
  const bash = await cluster.shell('today')
  const check = `mintonce check ${IMPORTED}/accountset.yaml ${IMPORTED}/logins.yaml`
  const { username, password } = imported.applicationUser
  expect(await server.admits(username, password)).toBe(true)
  const steps = await readSteps()
  const verify = `mintonce import verify ${IMPORTED} --kubeconfig=kubeconfig`
  const move = steps.findIndex((line) => line.includes(' patch '))
  // Without a node, the rollout stays incomplete. That still counts for the admin user, which is never revoked.
  const waiver = `--accept=rollout:${IMPORTED}/deployment/editor`
  const finish = `mintonce import finish ${IMPORTED} ${waiver} --kubeconfig=kubeconfig`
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
