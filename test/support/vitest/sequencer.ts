import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { LONGEST_FILES } from '../../sizes.ts'

type File = Pick<TestSpecification, 'moduleId'>

function rankOf({ moduleId }: File): number {
  const index = LONGEST_FILES.findIndex((file) => moduleId.endsWith(`/${file}`))
  return index === -1 ? LONGEST_FILES.length : index
}

const byPath = <T extends File>(files: readonly T[]): T[] =>
  files.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId, 'en'))

/** Moves the files that are known to take longest to the front, and keeps the order of the others. */
export const longestFirst = <T extends File>(files: readonly T[]): T[] =>
  files.toSorted((a, b) => rankOf(a) - rankOf(b))

/** Deals the files out in turn, so that each shard gets its share of the longest ones. `index` starts at 1. */
export const shardOf = <T extends File>(
  files: readonly T[],
  { index, count }: { index: number; count: number },
): T[] => longestFirst(byPath(files)).filter((_, position) => position % count === index - 1)

export class Sequencer extends BaseSequencer {
  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    return shardOf(files, this.ctx.config.shard ?? { index: 1, count: 1 })
  }

  /** Files that share a cluster run in the order of their paths, so that every run is alike. Others run slowest first. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sharesCluster = files.every(({ project }) => project.name.endsWith('-node'))
    return sharesCluster ? byPath(files) : longestFirst(await super.sort(files))
  }
}
