/** Changes to the cluster of cluster.ts, and the way to run a table of them. */
import { expect, test } from 'vitest'
import { writeRecord } from '../../../../src/credentials/secret/record.ts'
import { valueId } from '../../../../src/credentials/secret/value-location.ts'
import { ago, type Cluster, createCluster } from './cluster.ts'

export const PREFIX = 'credentials.cozystack.io/'
export const VERIFIER =
  'SCRAM-SHA-256$4096:c2FsdHNhbHRzYWx0c2FsdA==$c3RvcmVkc3RvcmVkc3RvcmVkc3RvcmVkc3RvcmVkc3Q=:c2VydmVyc2VydmVyc2VydmVyc2VydmVyc2VydmVyc2U='

export const set = Object.assign
export const account = (cluster: Cluster) => cluster.find('Secret', 'orders.web-a.account')
export const login = (cluster: Cluster) => cluster.find('Login', 'orders')

export const setReady = (cluster: Cluster, reason: string, more = {}) =>
  set(login(cluster).status.conditions[0], { reason, message: 'why', ...more })

export function mint(cluster: Cluster, expiresAt?: string, operation = 'Mint') {
  const wrote = { id: valueId(VERIFIER), format: 'scram-sha-256', key: 'password', username: 'web-a' }
  const entry = {
    operation,
    at: ago(60_000),
    by: 'ann',
    wrote,
    ...(expiresAt && { expiresAt }),
  } as const
  set(
    account(cluster).metadata.annotations,
    writeRecord({ origin: operation === 'Mint' ? 'Minted' : 'Revoked', history: [entry] }),
  )
  account(cluster).data.password = btoa(VERIFIER)
}

export const answerTo = (cluster: Cluster, path: RegExp, status: number, message = 'no') =>
  set(cluster, {
    intercept: ({ pathname }: URL) =>
      path.test(pathname) ? Response.json({ message }, { status }) : undefined,
  })

export async function complaints(cluster: Cluster, namespace?: string): Promise<readonly string[]> {
  const findings = await cluster.examine(namespace)
  for (const value of [VERIFIER, btoa(VERIFIER), 'hunter2'])
    expect(JSON.stringify(findings)).not.toContain(value)
  // Every run on Knative without --server has this finding, which server.test.ts covers.
  const isRoutine = (check: string, object: string) => check === 'api' && object === 'ksvc/mintonce'
  return findings.flatMap(({ level, check, object, problem, remedy }) =>
    level === 'ok' || isRoutine(check, object) ? [] : `${level} ${check} ${object}: ${problem} => ${remedy}`,
  )
}

/** A change, and everything that `doctor` then says. */
export type Case = readonly [string, (cluster: Cluster) => unknown, ...RegExp[]]

/** `prepare` runs before each change. */
export const check = (way: Parameters<typeof createCluster>[0], cases: readonly Case[], prepare?: Case[1]) =>
  test.for(cases)('%s', async ([, change, ...expected]) => {
    const cluster = createCluster(way)
    prepare?.(cluster)
    change(cluster)
    expect(await complaints(cluster)).toEqual(expected.map((each) => expect.stringMatching(each)))
  })

export const follows = (check: string, cause: string) =>
  new RegExp(`^warning ${check} .* => first fix the error under "${cause}"`)
