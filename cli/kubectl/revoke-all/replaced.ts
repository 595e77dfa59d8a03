/** Finds a person's passwords that somebody else has replaced. Minting terminates no session, so they may still be connected. */
import type { Credential } from '../../../src/client/client.ts'
import { judgeAmong, mayHaveAccess } from '../../../src/client/verdict.ts'
import { isUnapplied } from '../wait.ts'
import { isMintBy, passwordStateOf } from './choose.ts'

/** The maximum number of entries that the server keeps in a history. */
export const FULL_HISTORY = 10

type History = Credential['status']['history']

export interface Replaced {
  readonly credential: Credential
  /** The person's last mint. */
  readonly mint: History[number]
}

/** `unknown` has the accounts whose history is too short to tell. */
export function findReplaced(
  person: string,
  listed: readonly Credential[],
  now: number,
): { readonly replaced: readonly Replaced[]; readonly unknown: readonly Credential[] } {
  const judge = judgeAmong(listed, now)
  const others = listed
    .filter((each) => passwordStateOf(each, { person }) === 'unrelated' && mayHaveAccess(judge(each)))
    .map((credential) => ({
      credential,
      mint: listUnended(credential).find((entry) => isMintBy(person, entry, credential)),
    }))
  return {
    replaced: others.flatMap(({ credential, mint }) => (mint ? { credential, mint } : [])),
    unknown: others.flatMap(({ credential, mint }) => (!mint && hasLostMints(credential) ? credential : [])),
  }
}

/** Finds the passwords that may still work, because somebody else's mint has replaced them only in the Secret. */
export const findUnreplaced = (listed: readonly Credential[]): readonly Replaced[] =>
  listed.filter(isUnapplied).flatMap((credential) => {
    const mints = credential.status.history.filter(({ operation }) => operation === 'Mint')
    const [, ...ofOthers] = Map.groupBy(mints, ({ by }) => by).values()
    return ofOthers.flatMap(([mint]) => (mint ? { credential, mint } : []))
  })

/** If the last change is not applied, nothing shows how many before it are. Even an earlier revocation may be waiting. */
const listUnended = (credential: Credential): History =>
  isUnapplied(credential) ? credential.status.history : sinceLastRevoke(credential)

/**
 * Returns the history entries since the last revocation, for an account that somebody may still use. If that account is
 * revoked, its newest revocations have therefore not ended everything, and do not count.
 */
export function sinceLastRevoke(credential: Credential): History {
  const { history, password } = credential.status
  const isUnfinished = password.origin === 'Revoked' || isUnapplied(credential)
  const firstApplied = isUnfinished ? history.findIndex((entry) => !isRevoke(entry)) : 0
  const applied = history.slice(Math.max(firstApplied, 0))
  const last = applied.findIndex(isRevoke)
  return last < 0 ? applied : applied.slice(0, last)
}

const isRevoke = ({ operation }: History[number]): boolean => operation === 'Revoke'

/** Whether entries since the last revocation might have dropped out of the history. Only its owner mints a team account. */
function hasLostMints({ spec, status: { history } }: Credential): boolean {
  const hasOnlyMints = history.every(({ operation }) => operation === 'Mint')
  return spec.person === undefined && history.length >= FULL_HISTORY && hasOnlyMints
}
