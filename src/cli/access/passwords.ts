/** Answers "who has a password now?" and "who may still be connected?" from the Credentials. */
import type { Credential } from '../../client/client.ts'
import { judgeAmong, mayHaveAccess, neverEndsSessions } from '../../client/verdict.ts'
import { fullName } from '../../k8s/crds/login.ts'
import { entryOf, findAccess, indexEntries, listEntries } from './entries.ts'
import type { Password } from './report.ts'
import type { Accounts } from './targets.ts'

/** Finds the mint of the current password, or of the one that was revoked last. */
function findMint({ status: { password, history } }: Credential) {
  const last = history.find(({ operation }) => operation !== 'Revoke')
  return last?.operation === 'Mint' && password.origin !== 'Migrated' && !password.setElsewhere
    ? last
    : undefined
}

/** Lists the accounts that somebody may be able to use. An ended password is listed only if its sessions may remain. */
export function listPasswords({ credentials, sets, logins }: Accounts, now: number): readonly Password[] {
  const entries = indexEntries(listEntries(sets))
  const judge = judgeAmong(credentials, now)
  const users = new Map(
    logins.flatMap((login) => login.accounts.map((each) => [fullName(each), fullName(login)])),
  )
  return credentials.flatMap((credential) => {
    const verdict = judge(credential)
    if (verdict.password === 'None' || !mayHaveAccess(verdict)) return []
    const { metadata, spec, status } = credential
    const mint = findMint(credential)
    return {
      namespace: metadata.namespace,
      credential: metadata.name,
      username: spec.user,
      state: verdict.password,
      cause: verdict.reason,
      person: spec.person,
      team: spec.team,
      slot: spec.slot,
      login: spec.deliverTo ?? users.get(fullName(metadata)),
      access: findAccess(entries.get(fullName(entryOf(credential))), credential),
      mintedBy: mint && (mint.impersonator ? `${mint.impersonator} as ${mint.by}` : mint.by),
      mintedAt: mint?.at,
      expiresAt: status.password.expiresAt ?? mint?.expiresAt,
      endedAt: verdict.password === 'Ended' ? verdict.end : undefined,
      neverEndsSessions: neverEndsSessions(verdict) || undefined,
      reason: mint?.reason,
      message: verdict.reason === 'Applied' ? status.password.message : verdict.message,
    }
  })
}
