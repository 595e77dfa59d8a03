/** Validates the metadata rules that Kubernetes applies to every object. They are not part of a CRD. */

import { formatForStatus } from '../../../../controllers/core/message.ts'
import type { Json } from '../../../../src/core/json.ts'
import { read } from '../../../../src/core/shape.ts'
import type { Sentence } from '../../../../src/engines/engine.ts'
import { isDnsLabel, isDnsSubdomain, isLabelKey, isLabelValue } from '../../../../src/k8s/names.ts'
import { Unknown } from '../placeholder.ts'
import { distinct, quote } from '../sentences.ts'
import { findProblems, type Schema } from './schema.ts'

const TEXTS: Schema = { type: 'object', additionalProperties: { type: 'string' } }
const METADATA: Schema = {
  type: 'object',
  required: ['name'],
  properties: { name: { type: 'string' }, namespace: { type: 'string' }, labels: TEXTS, annotations: TEXTS },
}

/** The fields that are accepted without a check, most of which an object has if it was read from a cluster. */
const UNCHECKED = new Set([
  'generateName',
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'ownerReferences',
  'finalizers',
  'managedFields',
  'selfLink',
])

export function findMetadataProblems(metadata: Json): readonly string[] {
  const checked = Object.fromEntries(Object.entries(metadata).filter(([field]) => !UNCHECKED.has(field)))
  const problems = findProblems(METADATA, checked, 'metadata')
  if (problems.length > 0) return problems.map(formatForStatus)
  const { name, namespace, ...maps } = read(
    { name: String, namespace: String, labels: Object, annotations: Object },
    metadata,
  )
  return distinct([
    !(metadata.name instanceof Unknown) &&
      !isDnsSubdomain(name) &&
      'metadata.name: must be a name, in lower-case letters, digits, "-" and "."',
    namespace !== '' &&
      !isDnsLabel(namespace) &&
      'metadata.namespace: must be a namespace, in lower-case letters, digits and "-"',
    ...findLabelProblems('metadata', maps),
  ])
}

export function findLabelProblems(
  path: string,
  { labels, annotations }: Record<'labels' | 'annotations', Json>,
): readonly Sentence[] {
  const form = 'at most 63 letters, digits, "-", "_" and ".", with a letter or digit at each end'
  const badKey = `the key must be NAME or DOMAIN/NAME, where NAME has ${form}`
  return [
    ...Object.entries(labels).flatMap(([key, value]) => [
      !isLabelKey(key) && `${path}.labels[${quote(key)}]: ${badKey}`,
      !isLabelValue(read(String, value)) && `${path}.labels[${quote(key)}]: the value must have ${form}`,
    ]),
    ...Object.keys(annotations).map(
      (key) => !isLabelKey(key.toLowerCase()) && `${path}.annotations[${quote(key)}]: ${badKey}`,
    ),
  ]
}
