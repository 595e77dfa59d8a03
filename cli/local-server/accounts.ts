/** Prepares the accounts of a sandbox, and finds out which of them the banner can offer. */
import type { Credential } from '../../src/client/client.ts'
import type { Config } from '../../src/config/config.ts'
import type { Target } from '../../src/credentials/account.ts'
import { sendOver } from '../../src/k8s/send.ts'
import { exampleAccount } from '../sandbox/example.ts'
import { CLUSTER_ADMIN } from '../sandbox/sandbox.ts'
import { servicesFor } from '../shared/command-services.ts'
import { directClient } from './direct-client.ts'
import type { ExampleSandbox } from './example.ts'
import { matchAccounts } from './manifests/accounts.ts'
import { loadManifests } from './manifests/load.ts'
import type { Manifest } from './manifests/manifest.ts'
import { playPlatform, type Warn } from './play-platform.ts'

interface ListedAccount extends Target {
  readonly requireReason?: true | undefined
}

export interface SandboxAccounts {
  /** The accounts declared by the manifests of `-f`. */
  readonly loaded: readonly Target[]
  readonly builtIn: readonly Target[]
  /** An account whose password can be minted. */
  readonly suggested: ListedAccount
}

type Client = ReturnType<typeof directClient>

/** Loads the manifests, and creates the account Secrets of all releases and templates. */
export async function prepareAccounts(
  sandbox: ExampleSandbox,
  config: Config,
  manifests: readonly Manifest[],
  warn: Warn,
): Promise<SandboxAccounts> {
  loadManifests(sandbox, manifests)
  const services = servicesFor({ ...config, logLevel: 'error' }, sendOver(sandbox.kube))
  await playPlatform(sandbox, services, manifests, warn)

  const client = directClient(services, CLUSTER_ADMIN)
  const matched = matchAccounts(manifests, await client.listAllNamespaces())
  const loaded = targetsOf(matched.loaded)
  const builtIn = targetsOf(matched.builtIn)
  const suggested =
    (await findMintable(client, loaded, warn)) ?? (await findMintable(client, [exampleAccount, ...builtIn]))
  return { loaded, builtIn, suggested: suggested ?? exampleAccount }
}

/** Returns the accounts to offer. Omits the accounts of people, which are minted by the name of their team. */
const targetsOf = (accounts: readonly Credential[]): readonly ListedAccount[] =>
  accounts
    .filter(({ spec }) => !spec.person)
    .map(({ metadata: { namespace, name }, spec: { requireReason } }) => ({ namespace, name, requireReason }))

/**
 * Returns the first account for which a dry run of minting succeeds. The dry run is needed because an account may
 * belong to a Login, or use a webhook that fails.
 */
async function findMintable(
  client: Client,
  accounts: readonly ListedAccount[],
  warn?: Warn,
): Promise<ListedAccount | undefined> {
  let firstFailure: string | undefined
  for (const account of accounts) {
    const answer = await client.mint(account, { dryRun: true })
    if (answer.ok) return account
    firstFailure ??= answer.failure.message
  }
  if (firstFailure)
    warn?.(
      `the commands below use a built-in account, because a mint request fails for yours: ${firstFailure}`,
    )
  return undefined
}
