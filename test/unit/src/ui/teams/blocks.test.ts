import { expect, test } from 'vitest'
import { nameBlock, toBlockConfigMap } from '../../../../../src/credentials/team/block.ts'
import { findBlocks } from '../../../../../src/ui/teams/blocks.ts'

test('the web UI names a block as the mint service does', async () => {
  const people = Array.from({ length: 50 }, (_, index) => `María ${index}`)
  const blocks = await findBlocks(people.map((person) => toBlockConfigMap('db', { person })))
  expect(blocks).toEqual(people.map((person) => ({ person, configMap: nameBlock(person) })))
  expect(blocks.some(({ configMap }) => configMap.startsWith('mintonce-block-0'))).toBe(true)
})

test('a ConfigMap that names a person whom it does not block is ignored', async () => {
  const { metadata } = toBlockConfigMap('db', { person: 'maria' })
  expect(await findBlocks([{ metadata, data: { person: 'Maria' } }, { metadata }])).toEqual([])
})
