/** Reads API server responses with bounded memory, regardless of the size of the objects and lists. */
import { StringDecoder } from 'node:string_decoder'
import { createSemaphore } from '../core/semaphore.ts'
import { CallError } from './call-error.ts'

export const KIB = 1024
export const MIB = 1024 * KIB
/** The size limit for one object. etcd stores at most 1.5 MiB by default, and JSON needs up to six bytes for each byte. */
export const MAX_OBJECT_BYTES = 10 * MIB
const SMALL_BODY_BYTES = 64 * KIB
/** Limits how many large bodies the whole process reads at a time. The others wait in their connections. */
const largeBodies = createSemaphore(2)

/** Reads a response body as text. Returns undefined if it has more than `maxBytes`. */
export async function readText({ body }: Response, maxBytes: number): Promise<string | undefined> {
  // Buffers that are kept until the end would be freed much later than strings, because they are outside the heap.
  const decoder = new StringDecoder()
  let text = ''
  let bytes = 0
  let isLarge = false
  try {
    for await (const chunk of body ?? []) {
      bytes += chunk.length
      if (bytes > maxBytes) return undefined
      text += decoder.write(chunk)
      if (!isLarge && bytes > SMALL_BODY_BYTES) {
        isLarge = true
        await largeBodies.acquire()
      }
    }
    return text + decoder.end()
  } finally {
    if (isLarge) largeBodies.release()
  }
}

export const tooLarge = () =>
  new CallError(`an object has more than ${MAX_OBJECT_BYTES / MIB} MiB: make it smaller`)

/** The text of a response that holds one object. */
export async function readObject(response: Response): Promise<string> {
  const text = await readText(response, MAX_OBJECT_BYTES)
  if (text === undefined) throw tooLarge()
  return text
}

/** Reads a body to its end and returns only its size. Cancelling it would close the connection. */
export async function discard({ body }: Response): Promise<number> {
  let bytes = 0
  for await (const chunk of body ?? []) bytes += chunk.length
  return bytes
}
