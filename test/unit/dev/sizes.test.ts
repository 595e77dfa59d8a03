/** Every test file belongs to one of CI's two sizes. */
import { globSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { SUITES } from '../../../vitest.config.ts'
import { LONGEST_FILES, SAMPLED_FILES, USUAL_FILES, usualFilesOf } from '../../sizes.ts'
import { includesCommand, runByCi } from '../../support/pages/ci-steps.ts'
import { readText } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'
import { longestFirst, shardOf } from '../../support/vitest/sequencer.ts'

const { scripts } = JSON.parse(await readText('package.json'))

const find = (patterns: readonly string[], exclude: readonly string[] = []) =>
  globSync(patterns, { cwd: ROOT, exclude })

function isRunAt(size: 'usual' | 'full', suite: string): boolean {
  const command = scripts.test.includes(`--project ${suite}`) ? 'npm test' : `npm run test:${suite}`
  return includesCommand(runByCi(size), command)
}

const inFullRun = SUITES.filter(({ name }) => isRunAt('full', name)).flatMap(({ include, exclude }) =>
  find(include, exclude),
)

test('the full run has every test file', () => {
  const files = find(['**/*.{test,spec}.{ts,tsx,mts,js,mjs}'], ['**/node_modules', 'dist'])
  expect(files).toContain('test/unit/dev/sizes.test.ts')
  expect(
    files.filter((file) => !inFullRun.includes(file)),
    'CI never runs these files. Name them NAME.test.ts, and put them into a suite of vitest.config.ts',
  ).toEqual([])
})

test.each([...LONGEST_FILES, ...SAMPLED_FILES])('%s exists', (pattern) => {
  expect(find([pattern]), 'test/sizes.ts names a file that does not exist').not.toEqual([])
})

test('the longest files start first, and the others keep their order', () => {
  const files = ['b', 'model', 'a', 'servers'].map((name) => ({
    name,
    moduleId: `/clone/test/engines/account-sets/${name}.test.ts`,
  }))
  expect(longestFirst(files).map(({ name }) => name)).toEqual(['servers', 'model', 'b', 'a'])
})

const argumentsOf = (suite: string): readonly string[] =>
  runByCi().flatMap((command) => command.split(`npm run test:${suite} -- `).slice(1))

test.each(['control-plane', 'engines', 'platform-node'])('the full run has every shard of %s', (suite) => {
  const shards = argumentsOf(suite)
  expect(shards.length).toBeGreaterThan(1)
  expect(shards).toEqual(shards.map((_, index) => `--shard ${index + 1}/${shards.length}`))
})

test('each file on the plain node belongs to one job', () => {
  const selected = argumentsOf('plain-node').flatMap((each) => {
    const [folders = '', shard = '1/1'] = each.split(' --shard ')
    const [index = 1, count = 1] = shard.split('/').map(Number)
    const paths = find(folders.split(' ').map((folder) => `test/plain-node/${folder}*.test.ts`))
    const files = paths.map((moduleId) => ({ moduleId }))
    return shardOf(files, { index, count }).map(({ moduleId }) => moduleId)
  })
  expect(selected.toSorted()).toEqual(find(['test/plain-node/**/*.test.ts']).toSorted())
})

test('the shards have each file once, and divide the longest files among them', () => {
  const files = ['c', 'b', 'model', 'a', 'servers'].map((name) => ({
    name,
    moduleId: `/clone/test/engines/account-sets/${name}.test.ts`,
  }))
  const shards = [1, 2].map((index) => shardOf(files, { index, count: 2 }).map(({ name }) => name))
  expect(shards).toEqual([
    ['servers', 'a', 'c'],
    ['model', 'b'],
  ])
})

describe('the usual run', () => {
  test.each(Object.keys(USUAL_FILES).flatMap(usualFilesOf))('%s names files of the full run', (pattern) => {
    const files = find([pattern])
    expect(files, 'test/sizes.ts names a file that does not exist').not.toEqual([])
    expect(inFullRun).toEqual(expect.arrayContaining(files))
  })

  test('has a job for each suite that test/sizes.ts names, and for no other', () => {
    const withJob = SUITES.map(({ name }) => name).filter((name) => isRunAt('usual', name))
    expect(withJob.toSorted()).toEqual(Object.keys(USUAL_FILES).toSorted())
  })
})
