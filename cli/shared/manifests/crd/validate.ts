/** Finds what the API server would reject in a new AccountSet or Login. The rules are those of the shipped CRDs. */

import { formatForStatus, type Message } from '../../../../controllers/core/message.ts'
import { isObject, type Json } from '../../../../src/core/json.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import { findMetadataProblems } from './metadata.ts'
import { relaxForPatch } from './patch.ts'
import { findProblems } from './schema.ts'
import { SCHEMAS } from './shipped.ts'

/** Returns the problems of `validate` as text. Each names its field by the path in the manifest. */
export const findRejections = (...args: Parameters<typeof validate>): readonly string[] =>
  validate(...args).map(formatForStatus)

export function validate(kind: keyof typeof SCHEMAS, object: Json, isPatch = false): readonly Message[] {
  // Both kinds are in one API group.
  if (object.apiVersion !== ACCOUNT_SET_API_VERSION) return [`apiVersion: must be ${ACCOUNT_SET_API_VERSION}`]
  const metadata = object.metadata ?? {}
  if (!isObject(metadata)) return ['metadata: must be a map']
  const ofMetadata = findMetadataProblems(metadata)

  // The API server ignores the status of a new object. Of the metadata, a CRD's rules see only the name.
  const { status: _, ...rest } = object
  const name = ofMetadata.length === 0 ? metadata.name : 'unknown'
  const schema = isPatch ? relaxForPatch(SCHEMAS[kind], rest) : SCHEMAS[kind]
  return [...ofMetadata, ...findProblems(schema, { ...rest, metadata: { name } }, '')]
}
