import { mkdtemp, rm } from 'node:fs/promises'
import { onTestFinished } from 'vitest'

/** A temporary folder whose path leaves room for a Unix socket's name, however long TMPDIR is. */
export async function socketFolder(): Promise<string> {
  const folder = await mkdtemp('/tmp/mintonce-s.')
  onTestFinished(() => rm(folder, { recursive: true, force: true }))
  return folder
}
