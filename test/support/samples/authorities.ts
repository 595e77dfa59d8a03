import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The certificates of two CAs, in strict PEM. Nobody has their keys. */
export const AUTHORITIES: { readonly first: string; readonly second: string } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../vectors/authorities.json'), 'utf8'),
)
