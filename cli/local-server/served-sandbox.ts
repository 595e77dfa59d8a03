/** What `mintonce dev` and the local worker add to a sandbox before they serve it. */
import type { Config } from '../../src/config/config.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { prepareAccounts, type SandboxAccounts } from './accounts.ts'
import type { ExampleSandbox } from './example.ts'
import type { Manifest } from './manifests/manifest.ts'
import { describeWrite, observeWrites } from './observe-writes.ts'

export interface SandboxOptions {
  readonly config: Config
  readonly rolesFolder: URL
  /** The objects of `-f`. */
  readonly manifests: readonly Manifest[]
  /** Writes a line to standard error. */
  readonly printError: (text: string) => void
}

interface ServedSandbox {
  /** The mint service's connection, which reports each verifier that is stored. */
  readonly kube: Fetch
  readonly accounts: SandboxAccounts
  /** The namespace of the latest mint request, or else of the first loaded account. */
  readonly activeNamespace: () => string | undefined
}

export async function prepareToServe(
  sandbox: ExampleSandbox,
  { config, manifests, printError }: SandboxOptions,
): Promise<ServedSandbox> {
  const accounts = await prepareAccounts(sandbox, config, manifests, (text) => printError(`warning: ${text}`))
  let activeNamespace = accounts.loaded[0]?.namespace
  const kube = observeWrites(sandbox.kube, (write) => {
    if (write.operation === 'Mint') activeNamespace = write.namespace
    printError(describeWrite(write))
  })
  return { kube, accounts, activeNamespace: () => activeNamespace }
}
