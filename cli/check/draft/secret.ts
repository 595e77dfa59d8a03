/**
 * Replaces the placeholders in a Secret manifest with valid values, so that the mint service's own code can validate
 * it.
 */
import { type Json, own } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { encodeData } from '../../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import { FORMAT, HTPASSWD_KEY, KEY, TEMPLATE, USERNAME } from '../../../src/credentials/secret/ownership.ts'
import { TLS_CA, TLS_MODE } from '../../../src/credentials/secret/tls.ts'
import { Unknown } from '../../shared/manifests/placeholder.ts'
import { type Draft, pathTo, readDraft } from './draft.ts'

const ANY = 'unknown'

/** The stand-ins for annotations with a placeholder. Any other such annotation is optional, and is left out. */
const ANNOTATIONS: Json = { [FORMAT]: 'bcrypt', [KEY]: ANY, [HTPASSWD_KEY]: ANY, [USERNAME]: ANY }

const annotationPath = (key: string): string => pathTo('metadata.annotations', key)

const knowsAll = ({ placeholders }: Draft, paths: readonly string[]): boolean =>
  !paths.some((path) => placeholders.includes(path))

export const knowsUser = (draft: Draft): boolean =>
  knowsAll(draft, ['data.username', 'stringData.username', annotationPath(USERNAME)])

/** Whether it is known what minting would store, and where. */
export const knowsStorage = (draft: Draft): boolean =>
  knowsAll(draft, ['type', ...[FORMAT, KEY, HTPASSWD_KEY, TEMPLATE].map(annotationPath)])

const MAPS = { metadata: Object, data: Object, stringData: Object }

export function readSecretDraft(object: Json): Draft {
  const draft = readDraft(object)
  if (draft.placeholders.length === 0) return draft
  const { metadata, data, stringData } = read(MAPS, draft.known)
  const annotations = { ...read(Object, metadata.annotations) }
  // A CA with a placeholder is left out, and the mode verify-ca would be invalid without it.
  if (annotations[TLS_CA] instanceof Unknown) delete annotations[TLS_MODE]
  // The key and the annotation must agree, and a stand-in would not.
  if (!knowsUser(draft) && (data.username ?? stringData.username)) delete annotations[USERNAME]

  const known = {
    ...fillIn(draft.known, () => undefined),
    metadata: {
      ...fillIn(metadata, (key) => (key === 'name' ? ANY + SECRET_SUFFIX : undefined)),
      namespace: own(object.metadata, 'namespace'),
      labels: fillIn(read(Object, metadata.labels), () => 'true'),
      annotations: fillIn(annotations, (key) => own(ANNOTATIONS, key)),
    },
    // An empty `data:` line is a mistake, and must stay one.
    data: object.data && fillIn(data, () => encodeData(ANY)),
    stringData: fillIn(stringData, () => ANY),
  }
  return { ...draft, known }
}

/** Replaces each `Unknown` in a map with its stand-in, and leaves out a key that has none. */
function fillIn(map: Json, standIn: (key: string) => unknown): Json {
  const entries = Object.entries(map).map(([key, value]) => [
    key,
    value instanceof Unknown ? standIn(key) : value,
  ])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}
