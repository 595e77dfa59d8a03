import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { exampleTenant } from '../../../cli/sandbox/example.ts'
import { ROOT } from '../root.ts'

/** The shipped RBAC objects, including those for trust anchors. */
export function shippedRoles(): Promise<readonly object[]> {
  roles ??= readRoles()
  return roles
}
let roles: Promise<readonly object[]> | undefined

async function readRoles(): Promise<readonly object[]> {
  const folder = join(ROOT, 'deploy/base/rbac')
  const files = (await readdir(folder)).filter((name) => name.endsWith('.yaml'))
  const others = ['deploy/base/request-header-reader/rbac.yaml', 'deploy/trust-anchor/rbac.yaml']
  const paths = [...files.map((name) => join(folder, name)), ...others.map((path) => join(ROOT, path))]
  const objects = await Promise.all(paths.map(readObjects))
  return objects.flat()
}

async function readObjects(file: string): Promise<readonly object[]> {
  const documents = parseAllDocuments(await readFile(file, 'utf8'))
  return documents.map((document) => document.toJS()).filter((object) => object !== null)
}

/** The example tenant's definitions. */
export const exampleDefinitions = (): readonly object[] =>
  exampleTenant().filter((object) => Reflect.get(object, 'kind') === 'ApplicationDefinition')
