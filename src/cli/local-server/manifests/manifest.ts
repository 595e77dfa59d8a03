/** The kinds of objects that `-f` loads into the sandbox. */
import { isObject, type Json, textAt } from '../../../core/json.ts'
import { identifyDeclarer } from '../../../credentials/secret/ownership.ts'
import { exampleTenant } from '../../../sandbox/example.ts'
import { DEFINITIONS, HELM_RELEASES, type RequestPath, SECRETS } from '../../../sandbox/objects.ts'
import { readNamespace } from '../../check/namespaces.ts'
import { isMeantAsAccount, toSecret } from '../../check/secret-manifest.ts'
import type { Found } from '../../shared/manifests/files.ts'

/** An object from a file, and where the sandbox stores it. */
export interface Manifest extends Found, RequestPath {}

/** Undefined for an object that the sandbox ignores. */
export function toManifest(found: Found): Manifest | undefined {
  const { object } = found
  const type = [DEFINITIONS, HELM_RELEASES, SECRETS].find(({ kind }) => kind === object.kind)
  if (type === undefined || (type === SECRETS && !mayDeclareAccount(object))) return undefined
  const namespace = type.isClusterScoped ? '' : (readNamespace(object) ?? 'default')
  return { ...found, type, namespace, name: textAt(object, 'metadata', 'name') ?? '' }
}

/** An export from a cluster also has the Secrets of its releases. The sandbox creates its own. */
const mayDeclareAccount = (secret: Json): boolean =>
  isMeantAsAccount(secret) && (identifyDeclarer(toSecret(secret)) ?? 'secret') === 'secret'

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
