/**
 * Builds the OpenAPI 3 and 2.0 documents from `openapi.json`. `openapi.ts` loads this file on demand and serves them.
 */
import { at, isObject, type Json, textAt } from '../core/json.ts'
import { capitalize } from '../core/text.ts'
import source from './openapi.json' with { type: 'json' }
import type { Services } from './services.ts'

interface Document {
  readonly info: Json
  readonly paths: Record<string, Record<string, Operation>>
  readonly components: { readonly schemas: Json }
}

interface Operation {
  readonly parameters: readonly { readonly schema: Json }[]
  readonly requestBody?: Json
  readonly responses: Record<string, Json>
}

/**
 * Adapts `openapi.json`, which is written for the default group, to this installation. That file defines its own ObjectMeta and
 * Status: those of Kubernetes vary by release, and kube-apiserver renames definitions that clash when it merges documents.
 */
export function openApiV3({ group, version, hasTrustAnchors }: Services): Document {
  const { schemas, securitySchemes } = source.components
  const paths = Object.entries(source.paths).filter(
    ([path]) => hasTrustAnchors || !path.includes('/tenantprojections/'),
  )
  const document = {
    ...source,
    info: { ...source.info, version },
    paths: Object.fromEntries(paths),
    components: { schemas, securitySchemes },
  }
  const spellings: Record<string, string> = {
    'core.cozystack.io': group,
    'io.cozystack.core': group.split('.').toReversed().join('.'),
    core_cozystack_io: group.replaceAll('.', '_'),
    CoreCozystackIo: group.split(/[.-]/).map(capitalize).join(''),
  }
  const anySpelling = new RegExp(Object.keys(spellings).join('|'), 'g')
  return JSON.parse(
    JSON.stringify(document, inlineShared).replace(anySpelling, (found) => spellings[found] ?? found),
  )
}

/** Inlines shared parameters and responses, so that clients need to follow references only to schemas. */
function inlineShared(_key: string, value: unknown): unknown {
  const [, , section = 'schemas', name = ''] = textAt(value, '$ref')?.split('/') ?? []
  return section === 'schemas' ? value : at(source.components, section, name)
}

/** Converts to OpenAPI 2.0, which kube-apiserver merges with its own document. */
export function openApiV2(services: Services): unknown {
  const { info, paths, components } = openApiV3(services)
  const document = {
    swagger: '2.0',
    info,
    paths: mapValues(paths, (methods) => mapValues(methods, operationToV2)),
    definitions: components.schemas,
    securityDefinitions: {
      BearerToken: {
        type: 'apiKey',
        in: 'header',
        name: 'authorization',
        description: 'Bearer token authentication.',
      },
    },
    security: source.security,
  }
  return JSON.parse(JSON.stringify(document, unwrapRef).replaceAll('#/components/schemas/', '#/definitions/'))
}

const operationToV2 = ({ parameters, requestBody, responses, ...rest }: Operation) => ({
  ...rest,
  consumes: ['application/json'],
  produces: ['application/json'],
  schemes: ['https'],
  parameters: [
    ...(requestBody ? [{ in: 'body', name: 'body', ...contentToV2(requestBody) }] : []),
    ...parameters.map(({ schema, ...parameter }) => ({ ...parameter, ...schema })),
  ],
  responses: mapValues(responses, contentToV2),
})

const contentToV2 = ({ content, ...rest }: Json) => ({
  ...rest,
  schema: at(content, 'application/json', 'schema'),
})

/**
 * Unwraps a `$ref` from its `allOf`. OpenAPI 3.0 needs that wrapper for a `$ref` with a description, but the Kubernetes
 * tools for 2.0 do not look inside it.
 */
const unwrapRef = (_key: string, value: unknown): unknown =>
  isObject(value) && Array.isArray(value.allOf) ? { ...value, allOf: undefined, ...value.allOf[0] } : value

const mapValues = <T>(record: Record<string, T>, map: (value: T) => unknown) =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value)]))
