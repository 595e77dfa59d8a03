/**
 * Finds the parts of a manifest that Flux, Helm, SOPS or kustomize will still change. `check` reads manifests before
 * these tools have run, and judges only the other parts. `doctor` reads objects from a cluster, and judges every part.
 */
import { type Finding, finding, type Maybe } from '../../../src/core/finding.ts'
import { isObject, type Json } from '../../../src/core/json.ts'
import { ADDRESS } from '../../../src/credentials/secret/address.ts'
import { TEMPLATE } from '../../../src/credentials/secret/ownership.ts'
import { hasPlaceholder, Unknown } from '../../shared/manifests/placeholder.ts'
import { quote } from '../../shared/manifests/sentences.ts'

export interface Draft {
  /** The object, with a stand-in for each value that has a placeholder. */
  readonly known: Json
  /** The paths of those values. */
  readonly placeholders: readonly string[]
  /** Whether it is a patch that kustomize merges into another manifest. Any field may then be missing. */
  readonly isPatch: boolean
}

export const asFinished = (object: Json): Draft => ({ known: object, placeholders: [], isPatch: false })

/** The keys that tell kustomize how to merge a patch. */
const DIRECTIVE = /^\$(patch$|retainKeys$|setElementOrder\/|deleteFromPrimitiveList\/)/

/** Matches a misspelling such as `${password}` or `{{password}}` in a Login's `secret.data`. No tool will replace it. */
const MISWRITTEN = /(\$\{|\{\{ *\.?)(username|rawUsername|password|host|port|dbname) *\}/

/** Matches text such as {pasword}, which has the form of the Login controller's placeholders but is not one of them. */
const UNKNOWN_TO_CONTROLLER = /(?<![${])\{(?!(username|rawUsername|password|host|port|dbname)\}) *[-.\w]+ *\}/

/** Matches an address with a username or password, which is a mistake whatever their values will be. */
const WITH_LOGIN = /:\/\/[^/]*@/

/**
 * Whether a value cannot be judged until its placeholders are replaced. False if it has a mistake that replacing them
 * would not fix.
 */
function isPending(value: string, path: string): boolean {
  if (!hasPlaceholder(value)) return false
  if (path.startsWith('spec.secret.data'))
    return !MISWRITTEN.test(value) && !UNKNOWN_TO_CONTROLLER.test(value)
  if (path === pathTo('metadata.annotations', ADDRESS)) return !WITH_LOGIN.test(value)
  // An account's template is a file for a server, where "$" and braces are usual.
  return !(path === pathTo('metadata.annotations', TEMPLATE) && value.includes('{value}'))
}

/**
 * Replaces each pending value with an `Unknown`. Leaves out the status, the block of SOPS, the directives of kustomize
 * and keys with a placeholder.
 */
export function readDraft({ sops: _, status: __, ...object }: Json): Draft {
  const placeholders: string[] = []
  let hasDirective = false

  function visit(value: unknown, path: string): unknown {
    if (typeof value === 'string' && isPending(value, path)) {
      placeholders.push(path)
      return new Unknown(value)
    }
    return Array.isArray(value) ? visitList(value, path) : visitMap(value, path)
  }

  function visitList(items: readonly unknown[], path: string): readonly unknown[] {
    const visited = items.map((item, index) => visit(item, `${path}[${index}]`))
    return visited.filter((_item, index) => !isDirectiveItem(items[index]))
  }

  function visitMap(value: unknown, path: string): unknown {
    if (!isObject(value)) return value
    const known: [string, unknown][] = []
    for (const [key, part] of Object.entries(value)) {
      if (DIRECTIVE.test(key)) hasDirective = true
      else if (hasPlaceholder(key)) placeholders.push(pathTo(path, key))
      else known.push([key, visit(part, pathTo(path, key))])
    }
    return Object.fromEntries(known)
  }

  const known = visit(object, '') as Json
  return { known, placeholders, isPatch: hasDirective && object.$patch !== 'replace' }
}

/** Whether a list item is a directive for the whole list, such as `- $patch: replace`. */
const isDirectiveItem = (item: unknown): boolean =>
  isObject(item) && Object.keys(item).length === 1 && Object.hasOwn(item, '$patch')

export function pathTo(path: string, key: string): string {
  if (!/^[\w-]+$/.test(key)) return `${path}[${quote(key)}]`
  return path ? `${path}.${key}` : key
}

export function warnOfDraft({ placeholders, isPatch }: Draft): readonly Maybe<Finding>[] {
  const verbs = placeholders.length === 1 ? 'has a placeholder, and was' : 'have placeholders, and were'
  return [
    placeholders.length > 0 &&
      finding(
        'Placeholder',
        `${placeholders.join(', ')} still ${verbs} not checked`,
        'check the rendered or decrypted manifest too',
      ),
    isPatch &&
      finding(
        'Patch',
        'it is a patch for kustomize, so only its own fields were checked',
        'check the output of "kustomize build" too',
      ),
  ]
}
