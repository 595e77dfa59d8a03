/** The workloads, Secrets and ConfigMaps in a chart's rendered manifests. */
import { parse } from 'yaml'
import { isObject, type Json } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { KUBECTL_SCHEMA } from '../../../src/k8s/node-yaml-scalars.ts'
import { WORKLOAD_KINDS } from '../../../src/k8s/pods/kinds.ts'
import { type Data, dataOf, type Lookup } from '../../shared/k8s/pod-variables.ts'
import { isCreatedAnew, type Manifest, type Template, toTemplate } from '../cluster/workloads.ts'

export interface Rendered {
  readonly templates: readonly Template[]
  /** The annotations of the workloads, each as a name and a value. */
  readonly annotations: readonly (readonly [string, unknown])[]
  /** Returns a lookup that prefers the rendered Secrets and ConfigMaps, because Helm applies them at its next operation. */
  readonly overlay: (namespace: string, live: Lookup) => Lookup
}

export const TEMPLATE_KINDS = WORKLOAD_KINDS.filter((each) => each.import).map(({ kind }) => kind)

/** Matches the documents that are worth parsing. Large charts are mostly CRDs, which take seconds to parse. */
const IS_RELEVANT = new RegExp(
  `\\bkind"?: *["']?(${[...TEMPLATE_KINDS, 'Secret', 'ConfigMap'].join('|')})\\b`,
)

const OBJECT = {
  kind: String,
  metadata: { name: String, namespace: String, annotations: Object },
}

/**
 * Parses one YAML document leniently, because Helm accepts repeated keys and has already limited the aliases. Undefined
 * if the document is not YAML, in which case it was never applied.
 */
function parseDocument(text: string): unknown {
  try {
    return parse(text, { ...KUBECTL_SCHEMA, uniqueKeys: false, maxAliasCount: -1, logLevel: 'error' })
  } catch {
    return undefined
  }
}

export const parseObjects = (documents: readonly string[]): readonly Json[] =>
  documents.map(parseDocument).filter(isObject)

export const splitDocuments = (manifest: string): readonly string[] => manifest.split(/^---.*$/m)

/**
 * Extracts the workloads, Secrets and ConfigMaps from the manifests. `namespace` is the release's, for the objects that
 * name none.
 */
export function parseRendered(
  manifests: readonly string[],
  namespace: string,
  origin: Pick<Template, 'manager' | 'isHook' | 'isReleaseJob'>,
): Rendered {
  const documents = manifests.flatMap(splitDocuments).filter((text) => IS_RELEVANT.test(text))
  const templates: Template[] = []
  const annotations: [string, unknown][] = []
  const dataById = new Map<string, Data>()
  for (const object of parseObjects(documents)) {
    const { kind, metadata } = read(OBJECT, object)
    const ownNamespace = metadata.namespace || namespace
    const id = `${kind}/${ownNamespace}/${metadata.name}`
    if (kind === 'Secret' || kind === 'ConfigMap') dataById.set(id, dataOf(kind, object))
    if (!TEMPLATE_KINDS.includes(kind)) continue
    annotations.push(...Object.entries(metadata.annotations))
    const template = { ...toTemplate(kind, object as Manifest), ...origin, namespace: ownNamespace }
    // Helm creates these anew, so a patch of a Job or a pod takes effect too.
    templates.push(isCreatedAnew(origin) ? { ...template, patchProblem: undefined } : template)
  }
  return {
    templates,
    annotations,
    overlay: (inNamespace, live) => (object) =>
      dataById.get(`${object.kind}/${inNamespace}/${object.name}`) ?? live(object),
  }
}
