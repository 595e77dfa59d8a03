/** Judges who can still use each account. It runs the mint service's own code, so that it also works without that service. */

import { judgeAmong, type Verdict } from '../../src/client/verdict.ts'
import { type CredentialView, completeView, readCredential } from '../../src/credentials/view/view.ts'
import { judge } from '../../src/engines/index.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'

export interface Judged {
  readonly secret: StoredSecret
  readonly view: CredentialView
  readonly verdict: Verdict
}

/** It consults only AccountSets, so the revocation of any other account counts as not reported. */
export async function judgeAccounts(
  secrets: readonly StoredSecret[],
  sets: readonly AccountSet[],
): Promise<readonly Judged[]> {
  const now = Date.now()
  const byNamespace = Map.groupBy(
    sets.map((set) => ({ ...set })),
    ({ metadata }) => metadata.namespace,
  )
  const accounts: Omit<Judged, 'verdict'>[] = []
  for (const secret of secrets) {
    const credential = readCredential(secret)
    if (!credential) continue
    const inNamespace = byNamespace.get(credential.stored.namespace) ?? []
    const { status, reason, message, report } = await judge(credential.stored, {
      now: () => now,
      list: async ({ kind }) => (kind === 'AccountSet' ? inNamespace : []),
      configMap: async () => undefined,
      areListsComplete: () => true,
      failures: [],
    })
    const applied = { type: 'Applied', status, reason, message } as const
    accounts.push({ secret, view: completeView({ ...credential, applied, report }, now) })
  }
  const judgeAccess = judgeAmong(
    accounts.map(({ view }) => view),
    now,
  )
  return accounts.map((account) => ({ ...account, verdict: judgeAccess(account.view) }))
}
