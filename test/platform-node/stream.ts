import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { expect } from 'vitest'
import { logsIn, passwordsIn, retry, TENANT } from '../support/node/cluster.ts'
import { accepts } from '../support/passwords/verify.ts'
import { sized } from '../support/soak.ts'

interface Answer {
  readonly code: number
  readonly body: string
  readonly stored: string
}

const SECRET = `/api/v1/namespaces/${TENANT}/secrets/postgres-orders.web.account`
/** The operator and PostgreSQL work for each mint too, so a short pause takes much of the node's CPU time. */
const PAUSE_MS = sized({ usual: 250, soak: 50 })

/**
 * Mints from a pod before, during and after `disruption`. Checks that each password was stored when it was shown, and that
 * PostgreSQL accepts the last one. Returns the answers without a password.
 */
export async function failuresDuring(
  credentials: string,
  token: string,
  disruption: () => Promise<unknown>,
): Promise<readonly Answer[]> {
  const exec = '-n toolbox exec -i toolbox -c node -- node /toolbox/stream.ts'.split(' ')
  const args = [`${credentials}/postgres-orders.web/mint`, token.trim(), SECRET, String(PAUSE_MS)]
  const child = spawn('kubectl', [...exec, ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  const minted: Answer[] = []
  const failures: Answer[] = []
  createInterface(child.stdout).on('line', (line) => {
    const answer: Answer = JSON.parse(line)
    ;(answer.code === 201 ? minted : failures).push(answer)
  })
  const tenMore = (from = minted.length) =>
    retry(async () => expect(minted.length, failures.at(-1)?.body).toBeGreaterThan(from + 10))
  try {
    await tenMore()
    await disruption()
    await tenMore()
  } finally {
    child.stdin.end()
  }
  expect(await closed).toEqual([0, null])
  const passwordOf = (answer?: Answer) => passwordsIn(answer?.body ?? '')[0] ?? ''
  expect(minted.filter((answer) => !accepts(answer.stored, passwordOf(answer)))).toEqual([])
  await logsIn('web', passwordOf(minted.at(-1)))
  console.log(`${minted.length} passwords, ${failures.length} other answers`)
  return failures
}
