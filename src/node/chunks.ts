/**
 * Loads the server's bundle with V8's code cache, so that a start compiles nothing (docs/contributing/design-decisions.md).
 * Node's own compile cache cannot ship in an image: it belongs to one user and one model of CPU.
 */
import { Script } from 'node:vm'

// An import would also load the streams and promises of `fs`.
const { mkdirSync, readdirSync, readFileSync, writeFileSync } = process.getBuiltinModule('node:fs')

/** The folder of the chunks. The path is relative to `dist`, because this file is bundled into the top of that folder. */
const CHUNKS = new URL('chunks/', import.meta.url)
/**
 * The folder of the code cache for this Node version and architecture. A chunk's name has the hash of its content, so a
 * cache is never used for other code.
 */
const CACHE = new URL(`code-cache/${process.version}-${process.arch}/`, import.meta.url)

const modules = new Map<string, { exports: unknown }>()

function compile(name: string, cachedData?: Buffer): Script {
  const file = new URL(name, CHUNKS)
  const source = `(function (module, require) { 'use strict'\n${readFileSync(file, 'utf8')}\n})`
  return new Script(source, { filename: file.href, lineOffset: -1, cachedData })
}

function readCache(name: string): Buffer | undefined {
  try {
    return readFileSync(new URL(`${name}.bin`, CACHE))
  } catch {
    return undefined
  }
}

/** The chunks' `require`. A chunk without a cache, or with one that V8 rejects, is compiled as usual. */
export function requireChunk(name: string): unknown {
  const known = modules.get(name)?.exports ?? process.getBuiltinModule(name)
  if (known !== undefined) return known
  const module = { exports: {} }
  modules.set(name, module)
  try {
    compile(name, readCache(name)).runInThisContext()(module, requireChunk)
  } catch (error) {
    modules.delete(name)
    throw error
  }
  return module.exports
}

/** Compiles every function of every chunk, without running any, and writes the code cache. */
export function writeCodeCache(): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  mkdirSync(CACHE, { recursive: true })
  for (const name of readdirSync(CHUNKS).filter((each) => each.endsWith('.cjs'))) {
    setFlagsFromString('--no-lazy')
    const script = compile(name)
    // A cache records V8's flags, and the server runs with the default.
    setFlagsFromString('--lazy')
    writeFileSync(new URL(`${name}.bin`, CACHE), script.createCachedData())
  }
}
