/** The forms in which a caller can read Credentials: whole objects, a Table, or only their metadata. */
import type { Context } from 'hono'
import { malformed, ok, type Result } from '../core/result.ts'
import type { CredentialView } from '../credentials/view/view.ts'
import { warningHeaders } from './answer.ts'
import { type Env, readSearchParams } from './context.ts'
import { negotiate } from './media-type.ts'
import { API_VERSION, type Services } from './services.ts'
import { INCLUDE_OBJECT, META_VERSION, TABLE_HEAD, TABLE_TYPE, tableWarnings, toRow } from './table.ts'

/**
 * The media types that the metadata informers of client-go ask for. As in kube-apiserver, a watch uses the type of one
 * object.
 */
const METADATA_TYPE = 'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io'
const METADATA_LIST_TYPE = 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io'

export interface Presentation {
  readonly isTable: boolean
  /** The type of a bookmark. */
  readonly typeMeta: { readonly apiVersion: string; readonly kind: string }
  /** The body of a get, or the object of a watch event. */
  readonly one: (view: CredentialView) => unknown
  /** The fields of a list, except for its metadata and items. */
  readonly listHead: object
  readonly itemsField: 'items' | 'rows'
  readonly item: (view: CredentialView) => unknown
  readonly headers: (
    views: readonly CredentialView[],
    warnings?: readonly string[],
  ) => Readonly<Record<string, string>>
}

/** Chooses the form that the caller asks for. Fails with `request_malformed` or `not_acceptable`. */
export function chooseFormat({ group, kube }: Services, c: Context<Env>): Result<Presentation> {
  const wanted = readSearchParams(c).get('includeObject') || 'Metadata'
  const includeObject = INCLUDE_OBJECT.find((each) => each === wanted)
  if (includeObject === undefined) return malformed('includeObject must be "None", "Metadata" or "Object"')
  const metadataType = c.get('verb') === 'list' ? METADATA_LIST_TYPE : METADATA_TYPE
  const type = negotiate(c.req.header('Accept'), TABLE_TYPE, metadataType)
  if (!type.ok) return type

  if (type.value === metadataType)
    return ok(asObjects(META_VERSION, 'PartialObjectMetadata', ({ metadata }) => ({ metadata })))
  const apiVersion = `${group}/${API_VERSION}`
  const credentials = asObjects(apiVersion, 'Credential', (view) => view)
  if (type.value !== TABLE_TYPE) return ok(credentials)
  const row = (view: CredentialView) => toRow(view, { apiVersion, includeObject, now: kube.serverNow() })
  return ok({ ...credentials, ...asTable(row) })
}

function asObjects(
  apiVersion: string,
  kind: string,
  fieldsOf: (view: CredentialView) => object,
): Presentation {
  const one = (view: CredentialView) => ({ apiVersion, kind, ...fieldsOf(view) })
  return {
    isTable: false,
    typeMeta: { apiVersion, kind },
    one,
    listHead: { apiVersion, kind: `${kind}List` },
    itemsField: 'items',
    item: one,
    headers: (_views, warnings = []) => warningHeaders(warnings),
  }
}

const asTable = (row: Presentation['item']): Omit<Presentation, 'typeMeta'> => ({
  isTable: true,
  one: (view) => ({
    ...TABLE_HEAD,
    metadata: { resourceVersion: view.metadata.resourceVersion },
    rows: [row(view)],
  }),
  listHead: TABLE_HEAD,
  itemsField: 'rows',
  item: row,
  headers: (views, warnings = []) => warningHeaders([...warnings, ...tableWarnings(views)]),
})

export const toList = (
  { listHead, itemsField, item }: Presentation,
  views: readonly CredentialView[],
  metadata: object,
): unknown => ({ ...listHead, metadata, [itemsField]: views.map(item) })
