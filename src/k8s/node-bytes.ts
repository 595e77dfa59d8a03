import type { IncomingMessage } from 'node:http'
import { createCollector } from '../core/bytes.ts'

/** Reads a response body. Above `maxBytes` it pauses the message and returns undefined. Rejects when the body breaks off. */
export function bytesOf(
  message: IncomingMessage,
  maxBytes: number,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const { take, bytes } = createCollector(maxBytes)
  return new Promise((resolve, reject) => {
    const look = (chunk: Buffer<ArrayBuffer>) => {
      if (take(chunk)) return
      message.off('data', look).pause()
      resolve(undefined)
    }
    // A destroyed message emits no more events.
    if (message.destroyed) return reject(message.errored ?? new Error(BROKE_OFF))
    message
      .on('data', look)
      .once('end', () => resolve(bytes()))
      .once('error', reject)
      .once('close', () => {
        if (!message.readableEnded) reject(new Error(BROKE_OFF))
      })
  })
}

const BROKE_OFF = 'the body broke off'
