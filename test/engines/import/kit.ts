/** What the tests of this folder share: a run of `import` against a real server, and the operator for its AccountSet. */
import { expect } from 'vitest'
import { serversThrough } from '../../../cli/import/open-server.ts'
import { type AccountSet, type AccountSpec, listCredentials } from '../../../src/k8s/crds/account-set.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'
import type { DatabaseServer, Login } from '../../support/databases/server.ts'
import { databaseService, importFrom, secret } from '../../support/in-memory/import-world.ts'
import { stepsIn } from '../../support/pages/import-steps.ts'
import { check } from '../../support/processes/check.ts'

export const HOST = 'shop-db.db.svc'

export interface Run {
  readonly server: DatabaseServer
  readonly admin: Login
  readonly database: string
  readonly objects?: readonly object[]
  readonly flags?: readonly string[]
}

/** The admin Secret, the server's Service and its pod. */
export const serverObjectsOf = ({ server: { endpoint }, admin }: Run): readonly object[] => [
  secret('db', 'shop-admin', { ...admin, 'ca.crt': endpoint.tls.ca ?? '' }),
  ...databaseService('shop-db', endpoint.engine === 'postgresql' ? 5432 : 3306, endpoint.port),
]

export const flagsOf = ({ server, database, flags = [] }: Run): readonly string[] => [
  `--engine=${server.endpoint.engine}`,
  '--admin-secret=shop-admin',
  '--host=shop-db',
  `--database=${database}`,
  '--tls-mode=verify-ca',
  ...flags,
]

export const tunnelTo =
  ({ endpoint }: DatabaseServer) =>
  async () => ({ host: '127.0.0.1', port: endpoint.port, close: () => undefined })

/** It may fail. */
export const tryImport = (run: Run) =>
  importFrom([...serverObjectsOf(run), ...(run.objects ?? [])], flagsOf(run), {
    withServer: serversThrough(tunnelTo(run.server)),
  })

/** It must succeed, show none of the `passwords`, and write a folder that passes `check`. */
export async function runImport(run: Run, passwords: readonly string[] = []) {
  const result = await tryImport(run)
  expect(result).toMatchObject({ code: 0, stderr: '' })
  const everything = [result.stdout, ...Object.values(result.files)].join()
  for (const password of [run.admin.password, ...passwords]) expect(everything).not.toContain(password)
  expect(everything).not.toMatch(/SCRAM-SHA-256\$|\*[0-9A-F]{40}|\$A\$0/)

  const manifests = Object.entries(result.files).filter(([name]) => /^[^/]*\.yaml$/.test(name))
  expect(await check(manifests.map(([, text]) => text))).toMatchObject({ code: 0, stderr: '' })
  const [set] = parseManifests(result.files['accountset.yaml'] ?? '', () => undefined) as [AccountSet]
  return { ...result, set, steps: stepsIn(result.stdout) }
}

/** What the operator would want for the first user of an entry. */
export function userOf(entry: AccountSpec | undefined) {
  const { name: _, deliverTo, dualPassword, ...rights } = entry as AccountSpec
  return { ...rights, username: listCredentials('', entry as AccountSpec)[0]?.username ?? '' }
}
