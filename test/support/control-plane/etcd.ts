import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'

interface RangeAnswer {
  readonly kvs?: readonly { readonly key: string; readonly value?: string }[]
  readonly more?: boolean
}

interface Answered {
  readonly header: { readonly revision: string }
}

/** A zero byte stands for the first key, and for the last. */
const ZERO = '\0'

/** Calls etcd's HTTP gateway. */
async function ask<T>(url: string, call: string, body: string): Promise<T> {
  const response = await fetch(`${url}/v3/kv/${call}`, { method: 'POST', body })
  if (!response.ok) throw new Error(`etcd answered ${response.status}: ${await response.text()}`)
  return (await response.json()) as T
}

/** In pages, because the gateway answers with at most 4 MiB. */
async function readFrom(url: string, key: string): Promise<NonNullable<RangeAnswer['kvs']>> {
  const range = JSON.stringify({ key: btoa(key), range_end: btoa(ZERO), limit: 100 })
  const { kvs = [], more } = await ask<RangeAnswer>(url, 'range', range)
  return more ? [...kvs, ...(await readFrom(url, atob(kvs.at(-1)?.key ?? '') + ZERO))] : kvs
}

/** Every current key and value, one per line. */
export async function dumpEtcd(url: string): Promise<Buffer> {
  const kvs = await readFrom(url, ZERO)
  const line = Buffer.from('\n')
  return Buffer.concat(
    kvs.flatMap(({ key, value = '' }) => [
      Buffer.from(key, 'base64'),
      line,
      Buffer.from(value, 'base64'),
      line,
    ]),
  )
}

/** Discards all but the latest revision. An API server also compacts, every five minutes. */
export async function compactEtcd(url: string): Promise<void> {
  // The latest revision survives, so create one that no list has used.
  const key = Buffer.from('mintonce-test').toString('base64')
  const { header } = await ask<Answered>(url, 'put', JSON.stringify({ key, value: key }))
  await ask(url, 'compaction', JSON.stringify({ revision: header.revision, physical: true }))
}

/** The write-ahead log: everything ever written, including deleted values. */
export async function readEtcdLog(dataFolder: string): Promise<Buffer> {
  const folder = join(dataFolder, 'member', 'wal')
  const files = (await readdir(folder)).filter((file) => file.endsWith('.wal'))
  const contents = await Promise.all(files.map((file) => readFile(join(folder, file))))
  return Buffer.concat(contents.map(withoutPadding))
}

/** etcd creates each file as 64 MB of zeros, which would take most of the time of every search. */
const withoutPadding = (file: Buffer): Buffer =>
  file.subarray(0, file.findLastIndex((byte) => byte !== 0) + 1)
