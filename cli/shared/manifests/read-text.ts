/** Reads the text of manifests, up to a limit that keeps a command within 1 GiB of memory. */
import { stat } from 'node:fs/promises'
import { decodeText } from '../../../src/k8s/node-files.ts'

const MAX_MIB = 32
const MAX_BYTES = MAX_MIB * 2 ** 20

export class InputTooLargeError extends Error {
  override readonly message =
    `exceeds the limit of ${MAX_MIB} MiB for the input of one command: pass fewer or smaller files, and only Kubernetes manifests`
}

/** Finds the first file that exceeds the limit, without the time that it takes to parse those before it. */
export async function findFileOverLimit(files: readonly string[]): Promise<string | undefined> {
  let total = 0
  for (const file of files.filter((each) => each !== '-')) {
    // The reader reports a file that cannot be read.
    total += (await stat(file).catch(() => undefined))?.size ?? 0
    if (total > MAX_BYTES) return file
  }
  return undefined
}

/** Creates a function that reads a stream as text. The size limit applies to the sum of all files that it has accepted. */
export function createTextReader() {
  let remaining = MAX_BYTES
  return async (stream: AsyncIterable<Uint8Array>): Promise<string> => {
    const chunks: Uint8Array[] = []
    let size = 0
    for await (const chunk of stream) {
      size += chunk.length
      if (size > remaining) throw new InputTooLargeError()
      chunks.push(chunk)
    }
    remaining -= size
    return decodeText(Buffer.concat(chunks))
  }
}
