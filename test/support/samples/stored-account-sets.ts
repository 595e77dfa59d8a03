/** The AccountSets of test/fixtures/format-4, and how to load those of any format. */
import { readFileSync } from 'node:fs'
import { collectionOf, fixture, loaderOf } from '../fixtures.ts'
import type { Admin, Anything } from '../kube.ts'

export interface StoredAccount {
  readonly credential: string
  readonly username: string
  readonly password?: string
  readonly oldPassword?: string
  readonly note: string
  readonly object: Anything
  readonly shown: Anything
}

/** One server's AccountSets. Their namespace has the name of the engine. */
export interface StoredSets {
  readonly engine: 'postgresql' | 'mysql' | 'mariadb'
  readonly lock: { readonly username: string; readonly key: string | readonly number[] }
  readonly sets: readonly Anything[]
  readonly accounts: readonly StoredAccount[]
}

export const { madeAt, items: storedSets }: { madeAt: string; items: readonly StoredSets[] } = fixture(
  'account-sets',
  4,
)

/** The SQL that creates the users and their notes. */
export const usersIn = ({ engine }: StoredSets): string =>
  readFileSync(new URL(`../../fixtures/format-4/${engine}.sql`, import.meta.url), 'utf8')

/** A person's Credential ends with a digest, so a prefix is enough. */
export function findAccount<T extends { readonly credential: string }>(
  accounts: readonly T[],
  prefix: string,
): T {
  const found = accounts.find(({ credential }) => credential.startsWith(prefix))
  if (!found) throw new Error(`the fixture has no account ${prefix}`)
  return found
}

export const markerOf = ({ note }: Pick<StoredAccount, 'note'>): Anything => JSON.parse(note).mintonce

/** A message may be reworded. */
export const withoutMessages = (value: object) =>
  JSON.parse(JSON.stringify(value), (key, each) => (key === 'message' ? undefined : each))

/** No Secret of a test has this version. */
const EARLIER_VERSION = '1'
const VERSION_FIELDS = [
  'secretVersion',
  'appliedVersions',
  'uncheckedVersions',
  'staleVersions',
  'endedByDeletionVersions',
  'versions',
]

interface Loadable {
  readonly sets: readonly Anything[]
  readonly accounts: readonly { readonly object: Anything }[]
  readonly teams?: readonly { readonly object: Anything }[]
}

/** Creates the namespace, the account Secrets and the AccountSets. Returns the AccountSets as they were sent. */
export async function loadSets(admin: Admin, { sets, accounts, teams = [] }: Loadable): Promise<Anything[]> {
  const load = loaderOf(admin)
  const { namespace } = sets[0].metadata
  if (!(await admin.find(`/api/v1/namespaces/${namespace}`)))
    await load({ kind: 'Namespace', metadata: { name: namespace } })

  // The Secrets get new versions. A status that was up to date must stay so.
  const versions = new Map<string, string>()
  for (const { object } of [...teams, ...accounts]) {
    await load(object)
    const { metadata } = await admin.get(`${collectionOf(object)}/${object.metadata.name}`)
    versions.set(object.metadata.resourceVersion, metadata.resourceVersion)
  }
  const translate = (version: string) => versions.get(version) ?? EARLIER_VERSION
  const translated: Anything[] = JSON.parse(JSON.stringify(sets), (key, value) =>
    VERSION_FIELDS.includes(key) ? value.replace(/\d+/g, translate) : value,
  )
  for (const set of translated) await load(set)
  return translated
}
