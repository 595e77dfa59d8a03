/** Warns about containers that consume the Secret of a Login in a way that cannot work. */

import { type Finding, finding, prefix } from '../../src/core/finding.ts'
import { dataOf, type Lookup } from '../shared/k8s/pod-variables.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { Entry } from './entry.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'
import { describeSavedPassword } from './saved-passwords.ts'

/**
 * Warns about missing files and repeated variables in the workloads that use the Login's Secret. `mayWrite` returns
 * whether the Login may put a key into its Secret.
 */
export function warnOfContainers(
  { secretName, namespace }: LoginManifest,
  mayWrite: (key: string) => boolean,
  input: Input,
): readonly Finding[] {
  function mayHave(secret: string, key: string): boolean {
    if (secret === secretName) return mayWrite(key)
    const [manifest] = input.secrets(secret, namespace, 1)
    return !manifest || Object.hasOwn(dataOf('Secret', manifest.object), key)
  }

  function warnOfMissingFiles({ kind, name, containerInputs }: Entry): readonly Finding[] {
    const files = containerInputs?.wantedFiles.filter(({ secrets }) => secrets.includes(secretName)) ?? []
    const missing = files.filter(({ key, secrets }) => !secrets.some((secret) => mayHave(secret, key)))
    return missing.map(({ variable, key }) =>
      finding(
        'MissingKey',
        `env ${quote(variable)} of ${kind} ${quote(name)} names the file ${quote(key)} of the mounted Secret, but this Login does not write that key`,
        'add it to spec.secret.data',
      ),
    )
  }

  function warnOfRepeatedVariables({ kind, name, containerInputs }: Entry): readonly Finding[] {
    const repeated = containerInputs?.repeatedVariables.filter(({ secret }) => secret === secretName) ?? []
    return repeated.map(({ variable }) =>
      finding(
        'RepeatedVariable',
        `a container of ${kind} ${quote(name)} has the variable ${quote(variable)} twice, which server-side apply rejects`,
        "remove one, or patch the chart's own (see docs/applications/logins-and-rotation.md)",
      ),
    )
  }

  const workloads = input.workloads(secretName, namespace)
  return [...workloads.flatMap(warnOfMissingFiles), ...workloads.flatMap(warnOfRepeatedVariables)]
}

/** Warns of workloads that read the Login's Secret but keep using a password that they saved earlier. */
export function warnOfSavedPasswords(
  login: LoginManifest,
  keys: readonly string[],
  input: Input,
): readonly Finding[] {
  // The values in the Secret of the Login are unknown, except for its templates.
  const written = { ...Object.fromEntries(keys.map((key) => [key, ''])), ...login.data }
  return input.workloads(login.secretName, login.namespace).flatMap((workload) => {
    const { namespace = login.namespace, containerInputs } = workload
    const lookup: Lookup = ({ kind, name }) => {
      if (kind === 'ConfigMap') return dataOf(kind, input.configMaps(name, namespace, 1)[0]?.object)
      return name === login.secretName ? written : dataOf(kind, input.secrets(name, namespace, 1)[0]?.object)
    }
    return (containerInputs?.savingContainers ?? []).flatMap((saving) => {
      const problem = describeSavedPassword(saving, login.secretName, lookup)
      const unread = saving.configMaps.find((name) => input.configMaps(name, namespace, 1).length === 0)
      const caveat = unread ? `. Its variables from ConfigMap ${quote(unread)} were not checked` : ''
      if (!problem) return []
      return prefix(`${workload.kind} ${quote(workload.name)}`, {
        ...problem,
        remedy: `${problem.remedy}${caveat}`,
      })
    })
  })
}
