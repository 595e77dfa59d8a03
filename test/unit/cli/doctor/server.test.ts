import { expect, test } from 'vitest'
import type { DirectServer } from '../../../../cli/doctor/server.ts'
import { ServerError } from '../../../../cli/kubectl/server/error.ts'
import type { Comparison } from '../../../../cli/kubectl/server/same-cluster.ts'
import { statusOf } from '../kubectl/fake-kubectl.ts'
import { createCluster } from './cluster.ts'

const url = 'https://mintonce.example.org'
const list = () =>
  Response.json({ apiVersion: 'core.cozystack.io/v1alpha1', kind: 'CredentialList', items: [{}] })

const serverWith = (respond: () => Response, comparison: Comparison = { is: 'same' }): DirectServer => ({
  url,
  open: async () => ({
    group: 'core.cozystack.io',
    fetch: async () => respond(),
    serverCheck: { url, isTunneled: false, compare: async () => comparison },
    close: () => undefined,
  }),
})

test.each<[string, DirectServer | undefined, ...RegExp[]]>([
  ['no server', undefined, /^skipped .* => run doctor with --server/],
  ['a working server', serverWith(list), /^ok/],
  ['a rejected token', serverWith(() => statusOf(401, 'Unauthorized', 'it expired')), /^error it expired/],
  [
    'a token that may not list',
    serverWith(() => statusOf(403, 'Forbidden', 'no')),
    /^skipped .*mintonce:view/,
  ],
  [
    'an empty token file',
    { url, open: () => Promise.reject(new ServerError(3, 'it is empty')) },
    /^error it is empty/,
  ],
  [
    'the server of another cluster',
    serverWith(list, { is: 'different', why: 'why' }),
    /^error .*another cluster/,
  ],
  [
    'a Secret that cannot be read',
    serverWith(list, { is: 'unknown', why: 'why' }),
    /^skipped cannot check/,
    /^ok/,
  ],
])('on Knative, with %s', async (_what, server, ...expected) => {
  const findings = (await createCluster('knative').examine(undefined, server)).filter(
    ({ check }) => check === 'api',
  )
  expect(findings.map(({ level, problem, remedy }) => `${level} ${problem} => ${remedy}`)).toEqual(
    expected.map((pattern) => expect.stringMatching(pattern)),
  )
})
