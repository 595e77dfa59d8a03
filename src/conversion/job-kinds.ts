import { textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { readBlock, type Wrong } from '../definitions/block.ts'
import type { Webhooks } from '../definitions/webhook.ts'
import type { ApplicationDefinition } from '../k8s/objects.ts'
import { type ConvertedKind, type FileDefinition, kindsToConvert } from './definitions.ts'

/**
 * Finds the rules of the recorded kinds, in the files or else in the cluster's definitions. A kind that
 * neither has is omitted. Cluster definitions of other kinds are not validated.
 */
export function kindsOfRecord(
  recorded: ReadonlySet<string>,
  files: readonly FileDefinition[],
  inCluster: readonly ApplicationDefinition[],
  hosts: Webhooks['hosts'],
): Result<ReadonlyMap<string, ConvertedKind>> {
  const inFiles = new Set(files.map(({ definition }) => kindOf(definition)))
  const served = inCluster
    .filter((definition) => {
      const kind = kindOf(definition)
      return recorded.has(kind) && !inFiles.has(kind) && hasBlock(definition)
    })
    .map((definition) => ({ file: 'the cluster', definition }))
  const kinds = kindsToConvert([...files, ...served], inCluster, hosts)
  return kinds.ok ? ok(new Map(kinds.value.map((each) => [each.kind, each]))) : kinds
}

const kindOf = ({ spec }: ApplicationDefinition): string => textAt(spec, 'application', 'kind') ?? ''

/** An unreadable block counts, so that its error is reported. */
function hasBlock(definition: ApplicationDefinition): boolean {
  const wrong: Wrong = (field, problem) => ({
    ok: false,
    failure: { reason: 'definition_wrong', definition: definition.metadata.name, field, problem },
  })
  const block = readBlock(definition, wrong)
  return !block.ok || block.value !== undefined
}
