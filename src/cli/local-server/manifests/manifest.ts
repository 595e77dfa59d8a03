/** The kinds of objects that `-f` loads into the sandbox. */
import { type Json, textAt } from '../../../core/json.ts'
import { identifyDeclarer } from '../../../credentials/secret/ownership.ts'
import { builtInDefinitions } from '../../../sandbox/example.ts'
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
  return { ...found, type, namespace, name: nameOf(object) }
}

/** An export from a cluster also has the Secrets of its releases. The sandbox creates its own. */
const mayDeclareAccount = (secret: Json): boolean =>
  isMeantAsAccount(secret) && (identifyDeclarer(toSecret(secret)) ?? 'secret') === 'secret'

const nameOf = (object: unknown): string => textAt(object, 'metadata', 'name') ?? ''

export const applicationKindOf = (definition: unknown): string | undefined =>
  textAt(definition, 'spec', 'application', 'kind')

/** A kind can have only one definition, so a built-in one is also replaced by a definition with another name. */
export function splitBuiltInDefinitions(manifests: readonly Manifest[]) {
  const loaded = manifests.filter(({ type }) => type === DEFINITIONS)
  const { kept = [], replaced = [] } = Object.groupBy(builtInDefinitions(), (builtIn) => {
    const replaces = ({ name, object }: Manifest) =>
      name === nameOf(builtIn) || applicationKindOf(object) === applicationKindOf(builtIn)
    return loaded.some(replaces) ? 'replaced' : 'kept'
  })
  return { kept, replaced }
}
