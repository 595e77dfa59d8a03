/** Parses a Secret manifest. */
import { type Finding, finding } from '../../src/core/finding.ts'
import { at, type Json, textAt } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { encodeData, fromBase64 } from '../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { identifyDeclarer } from '../../src/credentials/secret/ownership.ts'
import { readPerson, readTeam } from '../../src/credentials/team/secrets.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { metadataOf } from '../shared/manifests/files.ts'
import { invalidField } from './outcome.ts'

export const entriesAt = (object: Json, ...path: readonly string[]) =>
  Object.entries(read(Object, at(object, ...path)))

/** Whether Go would decode this as base64. It requires padding, and ignores line breaks. */
const isBase64 = (text: string): boolean =>
  text.replace(/[\r\n]/g, '').length % 4 === 0 && fromBase64(text) !== undefined

/** Whether the name, a label or an annotation marks this as an account Secret. A chart renders other Secrets too. */
export const isMeantAsAccount = (object: Json): boolean =>
  textAt(object, 'metadata', 'name')?.endsWith(SECRET_SUFFIX) ||
  ['labels', 'annotations'].some((map) =>
    entriesAt(object, 'metadata', map).some(([key]) => key.startsWith('credentials.cozystack.io/')),
  )

/**
 * Whether a release or a template owns this Secret. An export from a cluster includes such Secrets, which declare
 * nothing.
 */
export const belongsToPlatform = (object: Json): boolean =>
  (identifyDeclarer(toSecret(object)) ?? 'secret') !== 'secret'

export const belongsToTemplate = (object: Json): boolean => identifyDeclarer(toSecret(object)) === 'template'

/** Whether this is the Secret of a team, or of one of its people. */
export const belongsToTeam = (secret: Secret): boolean => Boolean(readTeam(secret) ?? readPerson(secret))

/** What keeps a manifest from being read as a Secret. */
export function findSyntaxProblems(object: Json): readonly Finding[] {
  if ((object.apiVersion ?? 'v1') !== 'v1') return [invalidField('apiVersion', 'must be v1')]
  const values = ['metadata.labels', 'metadata.annotations', 'stringData', 'data'].flatMap((map) =>
    entriesAt(object, ...map.split('.')).map(([key, value]) => ({ map, key, value: value ?? '' })),
  )
  return values.flatMap(({ map, key, value }) => {
    const field = `${map}[${JSON.stringify(key)}]`
    if (typeof value !== 'string') return finding('Invalid', `${field} must be a string`, 'quote it')
    return map === 'data' && !isBase64(value)
      ? finding('Invalid', `${field} is not base64`, 'use stringData')
      : []
  })
}

export function toSecret(object: Json): Secret {
  const data = Object.fromEntries([
    ...entriesAt(object, 'data').map(([key, value]) => [key, read(String, value)]),
    ...entriesAt(object, 'stringData').map(([key, value]) => [key, encodeData(read(String, value))]),
  ])
  return { ...object, apiVersion: 'v1', kind: 'Secret', metadata: metadataOf(object.metadata), data }
}
