/**
 * Creates the sandbox that the local servers and `mintonce demo` start from. It has the shipped RBAC roles, and the
 * example objects and users of `cli/sandbox/example.ts`.
 */
import { readdir, readFile } from 'node:fs/promises'
import { parseAllDocuments } from 'yaml'
import type { Deps } from '../../src/core/deps.ts'
import { isObject } from '../../src/core/json.ts'
import { exampleMintService, exampleSecret, exampleTenant, exampleUsers } from '../sandbox/example.ts'
import { createSandbox, type Sandbox } from '../sandbox/sandbox.ts'

interface ExampleOptions {
  readonly deps: Pick<Deps, 'now' | 'randomBytes'>
  /** The folder of the shipped RBAC roles. The URL must end with a slash. */
  readonly rolesFolder: URL
  /** The audiences of the example tokens. */
  readonly audiences: readonly string[]
  readonly moreObjects?: readonly object[]
}

export interface ExampleSandbox extends Sandbox {
  /** Calls the sandbox's Kubernetes API as the mint service. */
  readonly kube: Sandbox['admin']
}

/** Starts an in-memory Kubernetes API with the example tenant. */
export async function openExample({
  deps,
  rolesFolder,
  audiences,
  moreObjects = [],
}: ExampleOptions): Promise<ExampleSandbox> {
  const manifests = [...(await readRoles(rolesFolder)), ...exampleTenant(), exampleSecret, ...moreObjects]
  const sandbox = createSandbox({ ...deps, manifests })
  for (const { token, ...user } of exampleUsers) sandbox.addToken(token, { ...user, audiences })
  return { ...sandbox, kube: sandbox.fetchAs(exampleMintService) }
}

async function readRoles(folder: URL): Promise<readonly object[]> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.yaml')).sort()
  const texts = await Promise.all(names.map((name) => readFile(new URL(name, folder), 'utf8')))
  return texts.flatMap((text) => parseAllDocuments(text).map((document) => document.toJS())).filter(isObject)
}
