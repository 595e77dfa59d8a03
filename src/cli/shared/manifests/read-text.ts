/** Reads the text of manifests, up to a limit that keeps a command within 1 GiB of memory. */
import { decodeFile } from '../../../k8s/node-files.ts'

const MAX_MIB = 16

export class InputTooLargeError extends Error {
  override readonly message =
    `exceeds the limit of ${MAX_MIB} MiB for the input of one command: pass fewer or smaller files, and only Kubernetes manifests`
}

/** The limit applies to the sum of all files that one reader has accepted. */
export function createTextReader() {
  let remaining = MAX_MIB * 2 ** 20
  return async (stream: AsyncIterable<Uint8Array>): Promise<string> => {
    const chunks: Uint8Array[] = []
    let size = 0
    for await (const chunk of stream) {
      size += chunk.length
      if (size > remaining) throw new InputTooLargeError()
      chunks.push(chunk)
    }
    remaining -= size
    return decodeFile(Buffer.concat(chunks))
  }
}
