/** Answers "who has a password now?" and "who may still be connected?" from the Credentials. */
import type { Credential } from '../../src/client/client.ts'
import { judgeAmong, mayHaveAccess, neverEndsSessions } from '../../src/client/verdict.ts'
import { fullName } from '../../src/k8s/crds/login.ts'
import type { Replaced } from '../kubectl/revoke-all/replaced.ts'
import { isUnapplied } from '../kubectl/wait.ts'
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

const describeMinter = ({ by, impersonator }: Replaced['mint']): string =>
  impersonator ? `${impersonator} as ${by}` : by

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
      mintedBy: mint && describeMinter(mint),
      mintedAt: mint?.at,
      expiresAt: status.password.expiresAt ?? mint?.expiresAt,
      endedAt: verdict.password === 'Ended' ? verdict.end : undefined,
      neverEndsSessions: neverEndsSessions(verdict) || undefined,
      reason: mint?.reason,
      message: verdict.reason === 'Applied' ? status.password.message : verdict.message,
    }
  })
}

const NOT_REPLACED_YET = {
  state: 'MayWork',
  cause: 'NotApplied',
  message: 'somebody has replaced this password, but the last change is not applied',
} as const

const REPLACED = {
  state: 'Ended',
  cause: 'SessionsKept',
  message:
    'somebody has replaced this password, which terminates no session. To terminate them all, revoke the account',
} as const

/** Describes earlier passwords of the accounts in `current`, which is the result of `listPasswords`. */
export function listReplaced(
  replaced: readonly Replaced[],
  current: readonly Password[],
): readonly Password[] {
  const rows = new Map(current.map((row) => [`${row.namespace}/${row.credential}`, row]))
  return replaced.flatMap(({ credential, mint }) => {
    const row = rows.get(fullName(credential.metadata))
    if (!row) return []
    const { history } = credential.status
    const isPending = row.state !== 'Ended' && isUnapplied(credential)
    return {
      ...row,
      // The verdict on a revoked account covers the sessions of its earlier passwords too.
      ...(row.state !== 'Ended' && (isPending ? NOT_REPLACED_YET : REPLACED)),
      login: undefined,
      mintedBy: describeMinter(mint),
      mintedAt: mint.at,
      expiresAt: mint.expiresAt,
      endedAt: isPending ? undefined : history[history.indexOf(mint) - 1]?.at,
      reason: mint.reason,
    }
  })
}
