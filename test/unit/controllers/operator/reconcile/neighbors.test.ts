import { expect, test } from 'vitest'
import {
  isAbandoned,
  managesSameServer,
  nextLastServer,
} from '../../../../../controllers/operator/reconcile/neighbors.ts'
import type { AccountSet } from '../../../../../src/k8s/crds/account-set.ts'

const OWNER = 'db/billing'
const setWith = (isOrphaned: boolean) =>
  ({
    status: { otherUsers: { count: 1, orphaned: isOrphaned ? [{ name: 'bill', accountSet: OWNER }] : [] } },
  }) as unknown as AccountSet

const steady = nextLastServer(undefined, 'a', 10)
const restarted = nextLastServer(steady, 'b', 20)

test.each([
  ['the same server', steady, { serverId: 'a', seenAt: 5 }, [true, true]],
  ['another server', steady, { serverId: 'z', seenAt: 5 }, [false, false]],
  ['no server', steady, { serverId: undefined, seenAt: 5 }, [false, false]],
  ['not been reconciled yet', steady, 'unknown', [true, false]],
  ['not seen our restart yet', restarted, { serverId: 'a', seenAt: 15 }, [true, false]],
  ['kept the server that we left', restarted, { serverId: 'a', seenAt: 25 }, [false, false]],
] as const)(
  'determines whether the server is shared with an AccountSet that has %s',
  (_, own, neighbor, expected) => {
    const answers = [false, true].map((wasOrphaned) =>
      managesSameServer(setWith(wasOrphaned), own, OWNER, neighbor),
    )
    expect(answers).toEqual(expected)
  },
)

test.each([
  ['is missing', OWNER, ['blue'], 'missing', [true, true]],
  ['exists', OWNER, ['blue'], steady, [false, false]],
  ['is in a namespace that is not served', OWNER, ['blue'], 'unserved', [false, false]],
  ['is absent while its watch is broken', OWNER, ['blue'], 'unknown', [false, true]],
  ['has moved to another cluster', OWNER, ['green', 'blue'], 'missing', [false, false]],
  ['is in an unknown cluster', OWNER, [], 'missing', [false, false]],
  ['has another clusterName', `green/${OWNER}`, ['blue'], 'missing', [false, false]],
] as const)(
  'determines whether a user is abandoned if its AccountSet %s',
  (_, owner, clusters, neighbor, expected) => {
    const answers = [[], [{ accountSet: owner }]].map((strayUsers) => {
      const set = { spec: { server: {} }, status: { strayUsers } } as unknown as AccountSet
      return isAbandoned(set, 'blue', { owner, holder: clusters[0] }, neighbor)
    })
    expect(answers).toEqual(expected)
  },
)
