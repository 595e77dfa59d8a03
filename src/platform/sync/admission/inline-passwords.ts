/**
 * The part of the mutating webhook (`mutate.ts`) that removes plaintext passwords, such as `users.web.password`, from
 * the values of a HelmRelease. It returns a JSON Patch, and a warning for each password that it finds.
 */
import { at, isSameJson, type JsonPatchOperation, own, pointerTo } from '../../../core/json.ts'
import { toAccountName, toSecretName } from '../../../credentials/naming.ts'
import type { Entry } from '../../../definitions/rules.ts'
import type { KubeCallOptions } from '../../../k8s/kube.ts'
import { isDnsSubdomain } from '../../../k8s/names.ts'
import type { HelmRelease } from '../../../k8s/objects.ts'
import type { NamedAccount } from '../../accounts/release-accounts.ts'
import { listAccountEntries, toFieldPath } from '../../accounts/release-problems.ts'
import { isTerminating, readExistingSecrets, type SecretReader } from '../existing-secrets.ts'
import type { ServedRelease } from '../served.ts'
import type { AdmissionRequest } from './verdict.ts'

/**
 * Drops passwords from the values. An existing password is kept, unchanged, until its account has a Secret,
 * because it is the one that works. An unreadable Secret counts as missing.
 */
export async function dropPasswords(
  services: SecretReader,
  { oldObject }: AdmissionRequest,
  served: ServedRelease,
  options: KubeCallOptions,
) {
  const entriesIn = (release: HelmRelease) =>
    listAccountEntries(served.rules, release).filter((each) => each.hasPassword)
  // Two sources may read the same map, and removing a path twice would fail the whole patch.
  const found = new Map(entriesIn(served.release).map((entry) => [passwordPointer(entry), entry]))
  const before = new Map(
    oldObject && entriesIn(oldObject).map((entry) => [idOf(entry), passwordAt(entry, oldObject)]),
  )
  const oldEntries = [...found.values()].filter((entry) => before.has(idOf(entry)))
  const existingSecrets = await readExistingSecrets(
    services,
    served,
    accountsFor(oldEntries, served.release),
    options,
  )
  const withSecret = existingSecrets.filter(
    ({ existing }) => existing?.is === 'ours' && !isTerminating(existing.secret),
  )
  const converted = new Set(withSecret.map(({ account }) => account.username))

  const patch: JsonPatchOperation[] = []
  const warnings: string[] = []
  for (const [path, entry] of found) {
    const warn = (what: string) =>
      warnings.push(`${toFieldPath(entry)}.password ${what}: mint a password instead`)
    const value = before.get(idOf(entry))
    if (!before.has(idOf(entry)) || converted.has(entry.username)) {
      patch.push({ op: 'remove', path })
      warn('is ignored')
    } else if (isSameJson(passwordAt(entry, served.release), value)) {
      warn('is kept until the account is converted')
    } else {
      // Restore the old password. Otherwise neither would work.
      patch.push({ op: 'replace', path, value })
      warn('keeps its old value until the account is converted')
    }
  }
  return { patch, warnings }
}

/** Identifies an entry by username, because list indexes can change. */
const idOf = ({ within, username }: Entry): string => JSON.stringify([within, username])

function passwordAt({ within, key }: Entry, { spec }: HelmRelease): unknown {
  const entries = at(spec, 'values', ...within.split('.'))
  const entry = Array.isArray(entries) ? entries[Number(key)] : own(entries, String(key))
  return own(entry, 'password')
}

const accountsFor = (entries: readonly Entry[], release: HelmRelease): readonly NamedAccount[] =>
  [...new Set(entries.map(({ username }) => username))].flatMap((username) => {
    const name = { release: release.metadata.name, account: toAccountName(username) }
    const secretName = toSecretName(name)
    return isDnsSubdomain(secretName) ? [{ username, name, secretName }] : []
  })

const passwordPointer = ({ within, key }: Entry): string =>
  pointerTo('spec', 'values', ...within.split('.'), String(key), 'password')
