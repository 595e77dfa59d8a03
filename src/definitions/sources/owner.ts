import { type Json, own } from '../../core/json.ts'
import type { Owner } from '../rules.ts'

/** Defaults to `tenant`. Undefined for an invalid value. */
export function ownerOf(entry: Json): Owner | undefined {
  const owner = own(entry, 'owner') ?? 'tenant'
  return owner === 'tenant' || owner === 'platform' ? owner : undefined
}
