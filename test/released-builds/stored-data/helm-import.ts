/** Completes an import that a release has planned and prepared, with today's commands and controllers. */
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, inject } from 'vitest'
import { loaderOf } from '../../support/fixtures.ts'
import type { Imported } from '../../support/samples/stored-admin-rotation.ts'
import type { RealCluster } from '../control-plane.ts'
import { connectAsPod, recreateImport } from '../stored-import.ts'
import { replacePortInSecret, type StoredServer } from '../stored-server.ts'

/** The import folder of format 7 or later. Each has a Deployment, a Deployment that keeps its user, and a Helm release. */
export interface ImportFolder {
  /** The name of the namespace, the folder, the AccountSet and the database. */
  readonly name: string
  readonly pathOf: (name: string) => string
  readonly imported: Imported
  readonly helmRelease: string
  /** The user that each Deployment has after the import. */
  readonly newUsers: Readonly<Record<string, string>>
  /** The ids of findings that the steps must print, because scripts pass them to --accept. */
  readonly findings: readonly string[]
}

/** The README's commands up to `finish`. The fixture has the result of `prepare`. */
async function readSteps({ name, pathOf }: ImportFolder): Promise<readonly string[]> {
  const readme = await readFile(pathOf(`${name}/README.md`), 'utf8')
  const commands: string[] = readme.match(/(?<=^ *)(kubectl |mintonce import |HELM_PLUGINS=|sh ).*/gm) ?? []
  const finish = commands.findIndex((line) => line.includes('import finish'))
  return commands.slice(0, finish + 1).filter((line) => !line.includes('import prepare'))
}

/** An operator and a Login controller must be serving the namespace. */
export async function expectImportFinishes(
  cluster: RealCluster,
  server: StoredServer,
  folder: ImportFolder,
): Promise<void> {
  const { name, pathOf, imported, helmRelease, newUsers, findings } = folder
  await server.restore(pathOf('before-import.sql'))
  const folders = [name, 'chart'].map(pathOf)
  const directory = await recreateImport(cluster, server, { ...imported, namespace: name, folders })
  await loaderOf(cluster.admin)(
    replacePortInSecret(imported.preparedSecret, imported.port, server.endpoint.port),
  )
  const tryOldPasswords = () =>
    Promise.all(imported.oldUsers.map(({ username, password }) => server.admits(username, password)))
  expect(await tryOldPasswords()).toEqual([true, true, true])

  const bash = await cluster.shell('today')
  const setup = `cd ${directory}; CHART=./chart; PATH=${dirname(inject('helm'))}:$PATH`
  const install = `helm install ${helmRelease} "$CHART" -n ${name} --kubeconfig=kubeconfig`
  let output = ''
  for (const line of [install, ...(await readSteps(folder))]) {
    const { code, stdout, stderr } = await bash('-c', `${setup}; ${line}`)
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0)
    output += stdout + stderr
  }
  for (const id of findings) expect(output).toContain(`[${id}]`)
  for (const { password } of imported.oldUsers) expect(output).not.toContain(password)

  expect(await tryOldPasswords()).toEqual([false, false, false])
  const logins = await readFile(join(directory, name, 'logins.yaml'), 'utf8')
  expect(logins).toContain(`name: ${imported.preparedSecret.metadata.name}`)
  for (const [deployment, username] of Object.entries(newUsers)) {
    const pod = await connectAsPod(cluster, server, name, deployment)
    const rows = await pod.query('TABLE articles').finally(pod.close)
    expect([pod.username, rows]).toEqual([username, [{ title: 'first' }]])
  }
}
