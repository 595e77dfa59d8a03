/** Reads who is blocked from minting in the teams of a namespace. `credentials/team/block.ts` defines a block. */
import { filledAt } from '../../core/json.ts'
import { utf8 } from '../../core/text.ts'

export interface BlockConfigMap {
  readonly metadata: { readonly name: string }
  readonly data?: unknown
}

export interface Block {
  readonly person: string
  readonly configMap: string
}

/** Keeps the ConfigMaps that really block the person whom they name. Only a ConfigMap's name has an effect. */
export async function findBlocks(configMaps: readonly BlockConfigMap[]): Promise<readonly Block[]> {
  const blocks: Block[] = []
  for (const { metadata, data } of configMaps) {
    const person = filledAt(data, 'person')
    if (person && metadata.name === (await nameBlock(person)))
      blocks.push({ person, configMap: metadata.name })
  }
  return blocks
}

/** Computes the same name as the mint service, with the browser's own SHA-256. A page on plain HTTP may lack that. */
async function nameBlock(person: string): Promise<string | undefined> {
  if (!crypto.subtle) return undefined
  const digest = new DataView(await crypto.subtle.digest('SHA-256', utf8(person)))
  return `mintonce-block-${digest.getBigUint64(0).toString(16).padStart(16, '0')}`
}
