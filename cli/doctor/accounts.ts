/** Runs the `check` rules on live accounts, plus the checks that require a cluster. */

import { mayLogIn, type Verdict } from '../../src/client/verdict.ts'
import type { Json } from '../../src/core/json.ts'
import { identifyDeclarer } from '../../src/credentials/secret/ownership.ts'
import { readCredential, type StoredCredential } from '../../src/credentials/view/view.ts'
import type { Objects } from '../../src/engines/engine.ts'
import { judge } from '../../src/engines/index.ts'
import { keyOf } from '../../src/engines/lookup.ts'
import { checkSecret, checkWriter } from '../check/secret.ts'
import { age, type ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, error, orOk, PATIENCE_MS, warning } from './finding.ts'
import type { Live } from './live.ts'
import { toResults } from './outcomes.ts'
import type { Judged } from './verdicts.ts'

export async function checkAccounts(
  reader: ClusterReader,
  live: Live,
  judged: readonly Judged[],
): Promise<readonly CheckResult[]> {
  const { accounts, neighbors, input } = live
  const objectsIn = serveObjects(reader, live)
  const verdicts = new Map(judged.map(({ secret, verdict }) => [secret, verdict]))
  const found: CheckResult[] = []
  for (const secret of accounts) {
    const credential = readCredential(secret)
    const isSelfDeclared = credential
      ? credential.stored.isSelfDeclared
      : (identifyDeclarer(secret) ?? 'secret') === 'secret'
    const remarks = isSelfDeclared
      ? toResults('secret', secret.metadata, checkSecret({ ...secret }, input))
      : []
    found.push(...remarks)
    const verdict = verdicts.get(secret)
    if (credential && verdict && !remarks.some(({ level }) => level === 'error'))
      found.push(...(await checkCredential(credential, verdict, objectsIn(credential.stored.namespace))))
  }
  for (const entry of neighbors)
    found.push(...toResults(entry.kind.toLowerCase(), entry, checkWriter(entry.object, input)))
  return orOk(`accounts: ${accounts.length}`, found)
}

/**
 * Gives the engines what the mint service would read for them. All accounts of a namespace share its lists and
 * ConfigMaps.
 */
function serveObjects(reader: ClusterReader, { neighbors }: Live): (namespace: string) => Objects {
  const groups = Map.groupBy(neighbors, ({ namespace, apiVersion, kind }) =>
    keyOf(namespace, apiVersion, kind),
  )
  const lists = new Map([...groups].map(([key, entries]) => [key, entries.map(({ object }) => object)]))
  const configMaps = new Map<string, Json | undefined>()
  return (namespace) => ({
    now: Date.now,
    list: async ({ apiVersion, kind }) => lists.get(keyOf(namespace, apiVersion, kind)) ?? [],
    async configMap(name) {
      const key = keyOf(namespace, name)
      if (!configMaps.has(key)) {
        const map = await reader.get('v1/configmaps', name, namespace).catch(() => undefined)
        configMaps.set(key, map?.data)
      }
      return configMaps.get(key)
    },
  })
}

const NEWER_PASSWORD: Partial<Record<Verdict['password'], string>> = {
  Works: ' The user can still log in with a newer one.',
  MayWork: ' The user may still have a newer one.',
}

/** `kubectl revoke` refers to this command as soon as its default wait is over, and an AccountSet takes only seconds. */
const patienceWith = ({ reason }: Verdict): number =>
  reason === 'RevocationNotApplied' ? 30_000 : PATIENCE_MS

/**
 * Reports a password that is not applied. It runs the mint service's own code on the objects that the user can read,
 * which also works on Knative.
 */
async function checkCredential(
  { stored, view }: StoredCredential,
  verdict: Verdict,
  objects: Objects,
): Promise<readonly CheckResult[]> {
  const object = `credential/${view.metadata.name} in ${stored.namespace}`
  const note = view.status.password.message
  const found = note
    ? [
        warning(
          'StatusWarning',
          object,
          note,
          'follow the message, or see docs/operations/troubleshooting.md',
        ),
      ]
    : []
  const { reason, message, report } = await judge(stored, { ...objects, failures: [] })
  if (reason === 'Failed') {
    const remedy =
      'correct the object that this message names (docs/operations/troubleshooting.md#the-applied-condition)'
    found.push(error('NotApplied', object, `the password is not applied: ${message}`, remedy))
  } else if (reason === 'Stale' && !report?.isEndedByDeletion) {
    const newer = NEWER_PASSWORD[verdict.password] ?? ''
    const problem = `the password is not applied, because it was minted before a revocation.${newer} Mint a new password, or revoke the account (docs/operations/backup-and-restore.md#revoked-passwords)`
    found.push(
      error('StalePassword', object, problem, `kubectl revoke -n ${stored.namespace} ${view.metadata.name}`),
    )
  } else if (
    reason === 'Pending' &&
    mayLogIn(verdict) &&
    stored.at &&
    age(stored.at) > patienceWith(verdict)
  ) {
    const remedy =
      'check that the operator and the database are running (docs/operations/troubleshooting.md#the-applied-condition)'
    found.push(warning('NotAppliedYet', object, `since ${stored.at}, ${message}`, remedy))
  }
  return found
}
