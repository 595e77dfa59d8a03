import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { LONGEST_FILES } from '../../sizes.ts'

function rankOf({ moduleId }: Pick<TestSpecification, 'moduleId'>): number {
  const index = LONGEST_FILES.findIndex((file) => moduleId.endsWith(`/${file}`))
  return index === -1 ? LONGEST_FILES.length : index
}

/** Moves the files that are known to take longest to the front, and keeps the order of the others. */
export const longestFirst = <File extends Pick<TestSpecification, 'moduleId'>>(
  files: readonly File[],
): File[] => files.toSorted((a, b) => rankOf(a) - rankOf(b))

/** Files that share a cluster run in the order of their paths, so that every run is alike. Others run slowest first. */
export class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sharesCluster = files.every(({ project }) => project.name.endsWith('-node'))
    if (sharesCluster) return files.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId))
    return longestFirst(await super.sort(files))
  }
}
