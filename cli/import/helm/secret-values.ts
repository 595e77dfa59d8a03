/**
 * Finds the values, such as `database.existingSecret`, with which any chart can be pointed at the Login's Secret. A
 * release lacks the templates of its subcharts, so it cannot be rendered again to test them. Instead, the old name must
 * appear nowhere in the release except where a pod, or a client's ConfigMap, refers to the Secret.
 */
import { type Json, textAt } from '../../../src/core/json.ts'
import { dataOf, type Lookup } from '../../shared/k8s/pod-variables.ts'
import type { SecretSwap } from '../deployment/secret-swap.ts'
import { findNamedObjects } from '../evidence/named-objects.ts'
import type { FullRelease } from './releases.ts'
import { parseObjects, TEMPLATE_KINDS } from './rendered.ts'
import { effectiveLeaves, formatPath, type Leaf, leavesOf, toValues } from './values.ts'

/** Returns the values that make the swap, or a clause on why there are none. */
export function toSecretValues(release: FullRelease, swap: SecretSwap, lookup: Lookup): Json | string {
  const objects = parseObjects(release.documents).map(toRenderedObject)
  const paths: Leaf['path'][] = []
  for (const secret of swap.secrets) {
    const naming = effectiveLeaves(release).filter((leaf) => mentions(leaf, secret))
    const problem =
      findValueProblem(naming, secret) ??
      findOtherMention(objects, secret, swap) ??
      findDerivedName(release, objects, secret, naming) ??
      findTemplateProblem(release, objects, secret, lookup)
    if (problem) return problem
    paths.push(...naming.map(({ path }) => path))
  }
  return toValues(paths, swap.login)
}

const asWord = (name: string): string => `(?<![-.\\w])${RegExp.escape(name)}(?![-.\\w])`

const mentions = ({ value }: Leaf, name: string): boolean => new RegExp(asWord(name)).test(String(value))

const isSecretValue = ({ path, value }: Leaf, secret: string): boolean =>
  value === secret && /secret|credential|envFrom/i.test(path.join())

/** The paths of the values that seem to name this Secret. */
export const findSecretValues = (release: FullRelease, secret: string): readonly string[] =>
  effectiveLeaves(release)
    .filter((leaf) => isSecretValue(leaf, secret))
    .map(({ path }) => formatPath(path))

function findValueProblem(naming: readonly Leaf[], secret: string): string | undefined {
  if (naming.length === 0) return `no value names the Secret ${secret}`
  for (const { path, value } of naming) {
    const title = `the value ${formatPath(path)}`
    if (!isSecretValue({ path, value }, secret))
      return `${title} contains the name of the Secret ${secret}, and may have another purpose`
    if (path.some((key) => typeof key === 'number'))
      return `${title} is in a list, which a values file can only replace as a whole`
  }
  return undefined
}

type RenderedObject = ReturnType<typeof toRenderedObject>

function toRenderedObject(object: Json) {
  const kind = textAt(object, 'kind') ?? ''
  const decoded = kind === 'Secret' ? { ...object, data: dataOf(kind, object) } : object
  return { kind, name: textAt(object, 'metadata', 'name') ?? '', leaves: leavesOf(decoded) }
}

/**
 * Matches the paths in a workload where the Secret's name is harmless: a reference to a Secret, the name of a volume,
 * or Reloader's list of the Secrets to watch.
 */
const HARMLESS_PATH =
  /\/(secretKeyRef|secretRef|secret|volumes\/\d+|volumeMounts\/\d+)\/(name|secretName)$|reloader\.stakater\.com/

/**
 * Describes an object of the release that has another use for the Secret's name, as a clause. For example, an
 * ExternalSecret would overwrite the Login's Secret, and a database operator would read it.
 */
function findOtherMention(
  objects: readonly RenderedObject[],
  secret: string,
  { configMaps }: SecretSwap,
): string | undefined {
  if (objects.some(({ kind, name }) => kind === 'Secret' && name === secret))
    return `the chart creates the Secret ${secret} itself`
  const isHarmless = ({ kind, name }: RenderedObject, leaf: Leaf) =>
    kind === 'ConfigMap'
      ? configMaps.includes(name) && namesOnlyAsSecret(leaf, secret)
      : TEMPLATE_KINDS.includes(kind) && HARMLESS_PATH.test(leaf.path.join('/'))
  const other = objects.find((object) =>
    object.leaves.some((leaf) => mentions(leaf, secret) && !isHarmless(object, leaf)),
  )
  return other && `the ${other.kind} ${other.name} has another use for the name of the Secret ${secret}`
}

function namesOnlyAsSecret({ path, value }: Leaf, secret: string): boolean {
  const named = findNamedObjects('Secret', String(value), String(path.at(-1)))
  const words = String(value).match(new RegExp(asWord(secret), 'g')) ?? []
  return named.filter(({ name }) => name === secret).length === words.length
}

const DATA_REFERENCE = /\/((secret|configMap)(Ref|KeyRef)?\/name|secretName|claimName)$/

/**
 * Describes an object that uses a name that may be derived from the Secret's, as a clause. A name such as
 * `{{ .Values.existingSecret }}-api` would change with the value. A helper or a subchart can hide that, so a reference
 * to data is always suspect. Hosts and workloads often have such a name by coincidence.
 */
function findDerivedName(
  release: FullRelease,
  objects: readonly RenderedObject[],
  secret: string,
  naming: readonly Leaf[],
): string | undefined {
  const asPart = new RegExp(`(?<![a-z\\d])${RegExp.escape(secret)}(?![a-z\\d])`)
  const configured = new Set(effectiveLeaves(release).map(({ value }) => value))
  const isJoined = naming.some(({ path }) => joinsValue(release.source, String(path.at(-1))))
  // The name by itself is not derived. A ConfigMap can have it among other text.
  const hasLongerName = (text: string) =>
    asPart.test(text.replace(new RegExp(asWord(secret), 'g'), '')) && !configured.has(text)
  const mayBeDerived = ({ path, value }: Leaf) =>
    hasLongerName(String(value)) &&
    (isJoined ||
      DATA_REFERENCE.test(path.join('/')) ||
      findNamedObjects('Secret', String(value), String(path.at(-1))).some(({ name }) => hasLongerName(name)))
  const other = objects.find(({ leaves }) => leaves.some(mayBeDerived))
  return (
    other &&
    `the ${other.kind} ${other.name} uses a name that the chart may derive from that of the Secret ${secret}`
  )
}

/** Whether a template puts other text next to a value with this key, directly or with `printf`. */
function joinsValue(source: string, key: string): boolean {
  const uses =
    source.match(/[-.\w]?\{\{.*?\}\}[-.\w]?/gs)?.filter((action) => action.includes(`.${key}`)) ?? []
  return uses.some((action) => /^[^{]|[^}]$|\bprint(?!f "%s")/.test(action))
}

function findTemplateProblem(
  { source }: FullRelease,
  objects: readonly RenderedObject[],
  secret: string,
  lookup: Lookup,
): string | undefined {
  const literal = new RegExp(`(secretName|secret(Key)?Ref:[\\s{]*(key:.*\\s*)?name): *["']?${asWord(secret)}`)
  if (literal.test(source)) return `a template of the chart has the name of the Secret ${secret} built in`

  // With `lookup`, or Bitnami's helpers for it, a chart can copy a key and generate a new value once that is missing.
  const contents: readonly unknown[] = Object.values(lookup({ kind: 'Secret', name: secret }))
  const hasCopy = ({ kind, leaves }: RenderedObject) =>
    kind === 'Secret' && leaves.some(({ path, value }) => path[0] === 'data' && contents.includes(value))
  const copy = /\blookup\b|common\.secrets\./.test(source) ? objects.find(hasCopy) : undefined
  return copy && `the chart may copy a key of the Secret ${secret} into the Secret ${copy.name}`
}
