import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** Files that share a cluster run in the order of their paths, so that every run is alike. Others run slowest first. */
export class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sharesCluster = files.every(({ project }) => project.name.endsWith('-node'))
    return sharesCluster ? files.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId)) : super.sort(files)
  }
}
