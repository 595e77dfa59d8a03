/** Warns about containers that consume the Secret of a Login in a way that cannot work. */

import { quote } from '../shared/manifests/sentences.ts'
import type { Entry } from './entry.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'
import { describeSavedPassword } from './saved-passwords.ts'
import { entriesAt } from './secret-manifest.ts'

/** `mayWrite` returns whether the Login may put a key into its Secret. */
export function warnOfContainers(
  { secretName, namespace }: LoginManifest,
  mayWrite: (key: string) => boolean,
  input: Input,
): readonly string[] {
  function mayHave(secret: string, key: string): boolean {
    if (secret === secretName) return mayWrite(key)
    const [manifest] = input.secrets(secret, namespace, 1)
    if (!manifest) return true
    const entries = ['data', 'stringData'].flatMap((field) => entriesAt(manifest.object, field))
    return entries.some(([name]) => name === key)
  }

  function warnOfMissingFiles({ kind, name, containerInputs }: Entry): readonly string[] {
    const files = containerInputs?.wantedFiles.filter(({ secrets }) => secrets.includes(secretName)) ?? []
    const missing = files.filter(({ key, secrets }) => !secrets.some((secret) => mayHave(secret, key)))
    return missing.map(
      ({ variable, key }) =>
        `env ${quote(variable)} of ${kind} ${quote(name)} names the file ${quote(key)} of the mounted Secret, but this Login does not write that key: add it to spec.secret.data`,
    )
  }

  function warnOfRepeatedVariables({ kind, name, containerInputs }: Entry): readonly string[] {
    const repeated = containerInputs?.repeatedVariables.filter(({ secret }) => secret === secretName) ?? []
    return repeated.map(
      ({ variable }) =>
        `a container of ${kind} ${quote(name)} has the variable ${quote(variable)} twice, which server-side apply rejects: remove one, or patch the chart's own ("A fixed user name" in docs/rotation-problems.md)`,
    )
  }

  const workloads = input.workloads(secretName, namespace)
  return [...workloads.flatMap(warnOfMissingFiles), ...workloads.flatMap(warnOfRepeatedVariables)]
}

/** Warns of workloads that read the Login's Secret but keep using a password that they saved earlier. */
export function warnOfSavedPasswords(
  { secretName, namespace, data }: LoginManifest,
  input: Input,
): readonly string[] {
  const secret = { name: secretName, mayHave: (key: string) => Object.hasOwn(data, key) }
  return input.workloads(secretName, namespace).flatMap(({ kind, name, containerInputs }) =>
    (containerInputs?.savingContainers ?? []).flatMap((container) => {
      const problem = describeSavedPassword(container, secret)
      return problem ? `${kind} ${quote(name)} ${problem}` : []
    }),
  )
}
