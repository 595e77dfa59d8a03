/** What events can change about the simulated node and the program in its containers. */

export const IMAGES = {
  working: 'app:1',
  missing: 'app:missing',
  crashing: 'app:crashing',
  neverReady: 'app:never-ready',
} as const

export interface Node {
  /** How many pods fit on the node. */
  capacity: number
  isCordoned: boolean
  isRegistryDown: boolean
  /** Containers crash when they start, but running ones are not affected. */
  crashesAtStartup: boolean
  /** Every readiness probe fails, for a reason other than the database. */
  failsProbes: boolean
  startSeconds: number
  stopSeconds: number
  /** The program uses this URI from its own configuration, and ignores the Secret. */
  savedUri: string | undefined
  /** The statement that the program must be able to run. */
  query: string
}

export const createNode = (): Node => ({
  capacity: Number.POSITIVE_INFINITY,
  isCordoned: false,
  isRegistryDown: false,
  crashesAtStartup: false,
  failsProbes: false,
  startSeconds: 1,
  stopSeconds: 1,
  savedUri: undefined,
  query: 'SELECT * FROM orders',
})
