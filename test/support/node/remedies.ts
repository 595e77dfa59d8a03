/** Reads a Login's conditions, and does what their messages say. */
import { expect } from 'vitest'
import type { Anything } from '../kube.ts'
import { succeed } from '../processes/command.ts'
import { get, retry } from './cluster.ts'

/** Waits until the condition of the Login's current generation matches, and returns its message. */
export const messageOf = (
  login: string,
  wanted: { type: string; status: string; reason?: string },
): Promise<string> =>
  retry(async () => {
    const { metadata, status } = await get(login)
    const condition = status.conditions?.find(({ type }: Anything) => type === wanted.type)
    expect(condition, JSON.stringify(status)).toMatchObject({
      ...wanted,
      observedGeneration: metadata.generation,
    })
    return condition.message
  }, 1500)

/** Runs each command that the condition Ready offers, word for word, until the Login is ready. Returns those messages. */
export async function followRemedies(login: string): Promise<readonly string[]> {
  const followed: string[] = []
  await retry(async () => {
    const { metadata, status } = await get(login)
    const [{ status: isReady, message, observedGeneration }] = status.conditions
    const [, command] = /(?:Run|To restore service, run): (kubectl .*)$/.exec(message) ?? []
    if (command) {
      followed.push(message)
      await succeed('sh', ['-c', command])
    }
    expect([isReady, observedGeneration], message).toEqual(['True', metadata.generation])
  }, 1500)
  return followed
}
