import { expect, test } from 'vitest'
import {
  managesSameServer,
  nextLastServer,
} from '../../../../../src/controllers/operator/reconcile/neighbors.ts'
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
