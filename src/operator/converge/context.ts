/** What the steps of one sweep share. */
import { timeLimit, whenAborted } from '../../core/time-limit.ts'
import type { Endpoint, Scope, WantedUser } from '../database.ts'
import type { Connection } from '../servers/connection.ts'
import { Refusal } from '../servers/errors.ts'
import type { Target } from './rights.ts'
import type { Hosts } from './sessions.ts'

export interface SweepInput {
  readonly endpoint: Endpoint
  readonly owner: string
  readonly primary: Connection
  readonly findReplicas: Hosts['replicas']
  readonly looksFor?: Scope | undefined
}

export interface Sweep extends Hosts {
  readonly server: Target
  readonly owner: string
  /** Asks the primary at most once. */
  readonly checkLogin: Connection['checkLogin']
}

export function beginSweep({ endpoint, owner, primary, findReplicas }: SweepInput): Sweep {
  const { engine, createDatabase } = endpoint
  const database = primary.lowersDatabaseNames ? endpoint.database?.toLowerCase() : endpoint.database
  const server = { engine, database, createDatabase }
  return {
    server,
    owner,
    primary,
    replicas: once(findReplicas),
    checkLogin: once(primary.checkLogin),
  }
}

function once<T>(call: () => Promise<T>): () => Promise<T> {
  let answer: Promise<T> | undefined
  return () => {
    answer ??= call()
    return answer
  }
}

/** The user with what its Secret holds now. Rejects with a `Refusal`. */
export async function reread(user: WantedUser, milliseconds: number): Promise<WantedUser> {
  const limit = timeLimit(milliseconds)
  const current = await Promise.race([user.reread(), whenAborted(limit.signal)])
    .catch(() => {
      throw new Refusal('Pending', 'The operator could not read the Secret again. Check the Kubernetes API.')
    })
    .finally(limit.end)
  if (current === undefined)
    throw new Refusal('Pending', 'The Secret is gone, so the operator left the user as it is.')
  return { ...user, password: current.password, secretVersion: current.secretVersion }
}
