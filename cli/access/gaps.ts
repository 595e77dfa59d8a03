/** Turns a failed read into a gap of the report. */
import { type Finding, finding } from '../../src/core/finding.ts'
import { isForbidden, ReadError } from '../shared/cluster/reader.ts'

const BIND_ROLE = 'bind the ClusterRole mintonce:review with a ClusterRoleBinding'

export type Attempt = ReturnType<typeof trackGaps>['attempt']

/** Collects the parts that could not be read, so that the rest of the report can go on without them. */
export function trackGaps() {
  const found: Finding[] = []
  return {
    found,
    /** Returns undefined if the read fails. */
    async attempt<T>(read: Promise<T>): Promise<T | undefined> {
      try {
        return await read
      } catch (error) {
        if (!(error instanceof ReadError)) throw error
        found.push(
          isForbidden(error)
            ? {
                ...finding('Forbidden', `you may not ${error.permission}`, BIND_ROLE),
                subject: error.permission,
              }
            : finding('ReadFailed', error.message),
        )
        return undefined
      }
    },
  }
}
