/** Steady HTTP load on a Service, from beside the node. */
import { once } from 'node:events'
import { get as httpGet } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { get } from '../support/node/cluster.ts'

const CLIENTS = 2
const PAUSE_MS = 400

export interface Answer {
  /** 0 if the request got no whole answer. The body is then the error. */
  readonly status: number
  readonly body: string
}

export const urlOf = async (service: string): Promise<string> =>
  `http://${(await get(service)).spec.clusterIP}`

/** Opens a new connection, so that the Service picks a pod. It has no timeout, and does not try again. */
export async function request(url: string): Promise<Answer> {
  try {
    const [response] = await once(httpGet(url, { agent: false }), 'response')
    return { status: response.statusCode, body: await text(response) }
  } catch (error) {
    return { status: 0, body: String(error) }
  }
}

/** Sends requests from before `work` starts until after it has ended. Returns all answers, in the order of their arrival. */
export async function underLoad(url: string, work: () => Promise<void>): Promise<readonly Answer[]> {
  const answers = [await request(url)]
  let isDone = false
  async function client(): Promise<void> {
    while (!isDone) {
      answers.push(await request(url))
      await sleep(PAUSE_MS)
    }
  }
  const clients = Array.from({ length: CLIENTS }, client)
  try {
    await work()
  } finally {
    isDone = true
    await Promise.all(clients)
  }
  return [...answers, await request(url)]
}
