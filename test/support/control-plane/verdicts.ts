/** Compares the verdict of `judgeAccess` with a real login and a real open session. */
import { expect } from 'vitest'
import type { Client, Credential } from '../../../src/client/client.ts'
import { judgeAmong } from '../../../src/client/verdict.ts'

interface Access {
  readonly password: boolean
  readonly session: boolean
}

export interface Account {
  readonly namespace: string
  /** The Credential's name. For a member, that of their team will do. */
  readonly name: string
  readonly username?: string
}

export const ENDED = 'Ended, sessions Ended'

/** Returns the verdict as text, such as `Works` or `ENDED`. Undefined if the Credential is gone. */
export async function readVerdict(mintonce: Client, { namespace, name, username }: Account) {
  const listed = await mintonce.list(namespace)
  if (!listed.ok) throw new Error(listed.failure.message)
  const { items } = listed.value
  const isMember = ({ spec }: Credential) => spec.team === name && spec.person && spec.user === username
  const credential = items.find(isMember) ?? items.find(({ metadata }) => metadata.name === name)
  if (!credential) return undefined
  const { password, sessions } = judgeAmong(items, Date.now())(credential)
  return sessions ? `${password}, sessions ${sessions}` : password
}

/** Returns the result of `probe`, and fails if it finds something that the verdict had reported as ended. */
export async function probeAfterVerdict(mintonce: Client, account: Account, probe: () => Promise<Access>) {
  const verdict = await readVerdict(mintonce, account)
  const access = await probe()
  const about = `${account.name} is judged as "${verdict}"`
  if (verdict?.startsWith('Ended')) expect(access.password, about).toBe(false)
  if (verdict === ENDED) expect(access.session, about).toBe(false)
  return access
}
