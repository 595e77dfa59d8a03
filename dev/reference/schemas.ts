/** The schemas of the kinds that mintonce ships. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

/** The keywords that the reference shows. */
export interface Schema {
  readonly description?: string
  readonly type?: string
  readonly format?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema
  readonly items?: Schema
  readonly default?: unknown
  readonly enum?: readonly string[]
  readonly minimum?: number
  readonly maximum?: number
  readonly maxLength?: number
  readonly minItems?: number
  readonly maxItems?: number
  readonly maxProperties?: number
  readonly 'x-kubernetes-int-or-string'?: boolean
}

export interface Kind {
  /** The file that has the schema. */
  readonly source: string
  readonly schema: Schema
}

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

/** The API server describes `apiVersion`, `kind` and `metadata` itself, so they are left out. */
function readCrd(source: string): Kind {
  const schema = parse(read(source)).spec.versions[0].schema.openAPIV3Schema
  const { apiVersion: _version, kind: _kind, metadata: _metadata, ...properties } = schema.properties
  return { source, schema: { ...schema, properties } }
}

/** The patch adds one field to the `spec` of another project's CRD. */
function readCrdPatch(source: string): Kind {
  const operations: readonly { op: string; value: Schema }[] = parse(read(source))
  const added = operations.find(({ op }) => op === 'add')
  if (!added) throw new Error(`${source} adds no field`)
  return { source, schema: { properties: { 'spec.credentials': added.value } } }
}

const OPENAPI = 'src/handlers/openapi.json'
const { schemas } = JSON.parse(read(OPENAPI)).components

/** Replaces each reference with its target. A field's own description wins over that of its type. */
function inline(schema: object): Schema {
  return JSON.parse(JSON.stringify(schema), (_key, value) => {
    if (value.$ref) return inline(schemas[value.$ref.split('/').at(-1)])
    const { allOf, ...own } = value
    return allOf ? { ...allOf[0], ...own } : value
  })
}

/** Each page gives the kind and its `apiVersion`, whose group depends on the installation. So they are left out. */
function readApiKind(name: string): Kind {
  const schema = inline(schemas[`io.cozystack.core.v1alpha1.${name}`])
  const { apiVersion: _version, kind: _kind, ...properties } = schema.properties ?? {}
  return { source: OPENAPI, schema: { ...schema, properties } }
}

export const KINDS = {
  AccountSet: readCrd('deploy/operator/crd.yaml'),
  Login: readCrd('deploy/logins/crd.yaml'),
  ApplicationDefinition: readCrdPatch('deploy/crd/applicationdefinition-credentials.patch.yaml'),
  Credential: readApiKind('Credential'),
  CredentialList: readApiKind('CredentialList'),
  CredentialRequest: readApiKind('CredentialRequest'),
  Status: readApiKind('Status'),
}
