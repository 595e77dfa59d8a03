/** Counts the readers of an Amazon Aurora cluster. They share the writer's storage, so no replication connection shows them. */
import type { Binding } from './connection.ts'

/** Aurora keeps the row of a deleted or renamed instance. ProxySQL ignores a row that is older than this, too. */
export const STALE_SECONDS = 180

/** A cluster cannot have more, so a higher count means that the query has misread the list. */
const MAX_READERS = 15

export interface ReaderCount {
  readonly readers: number
}

/** Returns the last known number of readers, or zero. `query` runs as a probe (see `probe.ts`), and must open a connection. */
export async function countAuroraReaders(
  { scans, inBackground }: Pick<Binding, 'scans' | 'inBackground'>,
  query: () => Promise<readonly ReaderCount[]>,
): Promise<number> {
  const [{ readers = 0 } = {}] = (await scans.probe('Aurora readers', () => inBackground(query))) ?? []
  return readers <= MAX_READERS ? readers : 0
}
