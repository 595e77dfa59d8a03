/** Checks the fields of a CredentialTemplate that the mint service reads. The others belong to the platform. */

import { formatForStatus } from '../../controllers/core/message.ts'
import { type Finding, finding, prefix } from '../../src/core/finding.ts'
import { at, type Json, own, textAt } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { usernameProblem } from '../../src/definitions/rules.ts'
import { formats } from '../../src/formats/index.ts'
import { TEMPLATE_KIND } from '../../src/k8s/resource.ts'
import { findLabelProblems, findMetadataProblems } from '../shared/manifests/crd/metadata.ts'
import { findProblems, type Schema } from '../shared/manifests/crd/schema.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { asFinished } from './draft/draft.ts'
import { groupOf } from './kinds.ts'
import { failed, invalid, type Outcome } from './outcome.ts'

/**
 * Whether the object is meant as a CredentialTemplate of Cozystack, because other projects have that kind too. A
 * similar group also matches, so that `checkTemplate` can report the mistake.
 */
export const isTemplate = (object: Json): boolean =>
  object.kind === TEMPLATE_KIND.kind && /^$|cozystack\.io$/.test(groupOf(object))

/**
 * Explains why mintonce cannot mint a template's account. The platform accepts such a template, so this is only a
 * warning.
 */
export function whyUnsupported({ spec }: Json): Finding | undefined {
  if (own(spec, 'bucketAccess'))
    return finding(
      'Unsupported',
      'spec.bucketAccess is set, so an object store issues the keys',
      "use the platform's own API",
    )
  const format = textAt(spec, 'format', 'name')
  if (!format || formats.has(format) || hasPlaceholder(format)) return undefined
  return finding(
    'Unsupported',
    `spec.format.name ${quote(format)} is not a built-in format`,
    `use the platform's own API, or one of ${[...formats.keys()].join(', ')}`,
  )
}

const TEXT: Schema = { type: 'string' }
const FIELDS: readonly { readonly path: string; readonly schema: Schema; readonly example?: string }[] = [
  { path: 'spec.username', schema: TEXT, example: 'web' },
  { path: 'spec.format.name', schema: TEXT, example: 'scram-sha-256' },
  { path: 'spec.valuesPath', schema: TEXT },
  { path: 'spec.secret.labels', schema: { type: 'object', additionalProperties: TEXT } },
]

/** Validates the fields in `FIELDS`. Those with an example are required. */
const findFieldProblems = (object: Json): readonly string[] =>
  FIELDS.flatMap(({ path, schema, example }) => {
    const value = at(object, ...path.split('.')) ?? ''
    if (value === '') return example ? `${path}: required, such as ${example}` : []
    return findProblems(schema, value, path).map(formatForStatus)
  })

export function checkTemplate(object: Json, { known, isPatch } = asFinished(object)): Outcome {
  if (isPatch) return failed([])
  const unsupported = whyUnsupported(object)
  if (unsupported)
    return { problems: [], warnings: [prefix('mintonce cannot mint this account.', unsupported)] }

  const name = textAt(known, 'metadata', 'name')
  const username = textAt(known, 'spec', 'username')
  const badUsername = username && usernameProblem(username)
  const metadataProblems = findMetadataProblems(read(Object, known.metadata))
  const outcome = failed(
    invalid([
      object.apiVersion !== TEMPLATE_KIND.apiVersion && `apiVersion: must be ${TEMPLATE_KIND.apiVersion}`,
      ...metadataProblems,
      metadataProblems.length === 0 &&
        name &&
        !credentialNamedBy(name + SECRET_SUFFIX) &&
        `metadata.name: must leave room for the ending ${SECRET_SUFFIX} of its Secret: use at most ${253 - SECRET_SUFFIX.length} characters`,
      ...findFieldProblems(known),
      badUsername && `spec.username: ${badUsername}`,
      ...findLabelProblems('spec.secret', {
        labels: read(Object, at(known, 'spec', 'secret', 'labels')),
        annotations: {},
      }),
    ]),
  )
  if (outcome.problems.length > 0) return outcome
  const user = username === undefined ? 'unknown' : quote(username)
  const format = textAt(known, 'spec', 'format', 'name') ?? 'unknown'
  return {
    ...outcome,
    summary: `credential ${textAt(object, 'metadata', 'name')}, user ${user}, format ${format}`,
  }
}
