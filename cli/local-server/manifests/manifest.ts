/** The kinds of objects that `-f` loads into the sandbox. */
import { isObject, type Json, textAt } from '../../../src/core/json.ts'
import { readNamespace } from '../../check/namespaces.ts'
import { belongsToPlatform, isMeantAsAccount } from '../../check/secret-manifest.ts'
import { isTemplate } from '../../check/template.ts'
import { exampleTenant } from '../../sandbox/example.ts'
import {
  DEFINITIONS,
  HELM_RELEASES,
  type RequestPath,
  type ResourceType,
  SECRETS,
  TEMPLATES,
} from '../../sandbox/objects.ts'
import type { Found } from '../../shared/manifests/files.ts'

/** An object from a file, and where the sandbox stores it. */
export interface Manifest extends Found, RequestPath {}

/** Adds the resource type, namespace and name to an object. Returns undefined for an object that the sandbox ignores. */
export function toManifest(found: Found): Manifest | undefined {
  const { object } = found
  const type = [DEFINITIONS, HELM_RELEASES, TEMPLATES, SECRETS].find(({ kind }) => kind === object.kind)
  if (type === undefined || !isMeantForSandbox(type, object)) return undefined
  const namespace = type.isClusterScoped ? '' : (readNamespace(object) ?? 'default')
  return { ...found, type, namespace, name: textAt(object, 'metadata', 'name') ?? '' }
}

function isMeantForSandbox(type: ResourceType, object: Json): boolean {
  // The sandbox creates the Secrets of releases and templates itself.
  if (type === SECRETS) return isMeantAsAccount(object) && !belongsToPlatform(object)
  return type !== TEMPLATES || isTemplate(object)
}

export const keyOf = ({ type, namespace, name }: RequestPath): string => `${type.kind}/${namespace}/${name}`

export const applicationKindOf = (definition: unknown): string | undefined =>
  textAt(definition, 'spec', 'application', 'kind')

/**
 * Splits the built-in definitions and releases by whether the manifests replace them. A kind can have only one
 * definition, so a definition with another name replaces it too.
 */
export function splitBuiltIn(manifests: readonly Manifest[]) {
  const keys = new Set(manifests.map(keyOf))
  const kinds = new Set(manifests.map(({ object }) => applicationKindOf(object)))
  const isReplaced = (each: Manifest) =>
    keys.has(keyOf(each)) || (each.type === DEFINITIONS && kinds.has(applicationKindOf(each.object)))
  const builtIn = exampleTenant()
    .filter(isObject)
    .flatMap((object) => toManifest({ file: 'built-in', object }) ?? [])
  return { kept: builtIn.filter((each) => !isReplaced(each)), replaced: builtIn.filter(isReplaced) }
}
