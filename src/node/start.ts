/** `dist/node.js`: runs the bundle of `src/node.ts`. The image is built with `--write-code-cache`. */
import './require-version.ts'
import { requireChunk, writeCodeCache } from './chunks.ts'

/** The name of the server's entry chunk, which the build defines. */
declare const SERVER_CHUNK: string

if (process.argv[2] === '--write-code-cache') writeCodeCache()
else requireChunk(SERVER_CHUNK)
