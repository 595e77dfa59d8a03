import { randomBytes } from 'node:crypto'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { KubeFailure } from '../../../../../src/core/failure.ts'
import { fail, ok } from '../../../../../src/core/result.ts'
import { valueId } from '../../../../../src/credentials/secret/value-location.ts'
import { type IssueOptions, issue } from '../../../../../src/credentials/write/issue.ts'
import { bcrypt } from '../../../../../src/formats/bcrypt.ts'
import type { Format } from '../../../../../src/formats/format.ts'
import type { Kube } from '../../../../../src/k8s/kube.ts'
import type { KubeEvent, Secret, StoredSecret } from '../../../../../src/k8s/objects.ts'
import { scriptedKube } from '../../../../support/in-memory/scripted-kube.ts'
import {
  accountAnnotations,
  accountSecret,
  accountWith,
  CREDENTIAL,
  mintedByJane,
  NAMESPACE,
  NOW,
  ownerReference,
  release,
  reversing,
  rules,
  SECRET,
  target,
} from '../../../../support/samples/orders.ts'

const call = 'write Secret'
const TIMEOUT: KubeFailure = { reason: 'kube_timeout', call }
const CONFLICT: KubeFailure = { reason: 'kube_conflict' }

/** Failures after which the write may still have happened. */
const UNCERTAIN: readonly KubeFailure[] = [
  TIMEOUT,
  { reason: 'kube_unreachable', call, why: 'ECONNRESET', sent: true },
  ...[200, 302, 500, 503].map((code) => ({ reason: 'kube_error', call, code }) as const),
]
const REFUSALS: readonly KubeFailure[] = [
  { reason: 'kube_forbidden', call },
  { reason: 'kube_invalid', call },
  { reason: 'kube_immutable' },
  { reason: 'kube_overloaded', retryAfterSeconds: 1 },
  { reason: 'kube_unauthenticated' },
  { reason: 'kube_unreachable', call, why: 'ECONNREFUSED', sent: false },
  { reason: 'kube_error', call, code: 500, webhook: 'a.example.org' },
]

const current = accountSecret()
const leftover = accountSecret({ metadata: { ownerReferences: [ownerReference('earlier')] } })
/** After a competing mint by the same user in the same second, so that only the value differs. */
const theirs = accountSecret({ data: { password: btoa('theirs') } })
const BY_JANE = 'changed: password issued by jane@example.org at 2026-10-01T08:00:00Z'
const writeSignal = new AbortController().signal

const failing = (failure: KubeFailure) => async () => fail(failure)
const reading = (secret?: StoredSecret) => async () => ok(secret)
const terminating = ({ metadata }: StoredSecret) =>
  accountSecret({ metadata: { ...metadata, deletionTimestamp: '2026-10-02T09:14:00Z' } })
const changed = (how: string, fields: string[] = []) => ({
  reason: 'credential_changed',
  message: `credential ${CREDENTIAL} ${how}`,
  fields,
})

interface Scenario extends Partial<IssueOptions> {
  /** Fails the create or update. A later read still finds what was sent, unless `kube` overrides it. */
  readonly writeError?: KubeFailure
  readonly kube?: Partial<Kube>
  readonly derive?: Format['derive']
}

/** Mints over `before`. Also checks that no failure or Event holds the password or the stored value. */
async function mint(before: StoredSecret | undefined, { writeError, kube, derive, ...order }: Scenario = {}) {
  let sent: StoredSecret | undefined
  const write = async (secret: Secret) => {
    sent = accountSecret(secret)
    return writeError ? fail(writeError) : ok(sent)
  }
  const scripted = scriptedKube({
    getHelmRelease: async () => ok(release),
    getSecret: async () => ok(sent),
    createSecret: write,
    updateSecret: write,
    deleteSecret: async () => ok(undefined),
    serverNow: () => NOW,
    ...kube,
  })
  const events: KubeEvent[] = []
  const format = { ...reversing, derive: vi.fn(derive ?? reversing.derive) }
  const { signal } = new AbortController()
  const result = await issue(
    { kube: scripted.kube, deps: { randomBytes }, emit: (event) => events.push(event) },
    target,
    accountWith(before, { rules: { ...rules, format, declaredBy: 'new-rules' } }),
    { operation: 'Mint', preconditions: {}, dryRun: false, by: 'pipeline', signal, writeSignal, ...order },
  )
  const failure = result.ok ? undefined : result.failure
  for (const args of format.derive.mock.calls) {
    const secrets = [args[0].password, await reversing.derive(...args)].flatMap((each) => [each, btoa(each)])
    for (const secret of secrets) expect(JSON.stringify([failure, events])).not.toContain(secret)
  }
  const calls = scripted.called().filter((method) => method !== 'getHelmRelease')
  return { ok: result.ok, failure, events, sent, calls, argumentsOf: scripted.argumentsOf }
}

describe.each([
  ['a create', undefined, 'createSecret', 'kube_exists'],
  ['an update', current, 'updateSecret', 'kube_conflict'],
  ['a replacement', leftover, 'createSecret', 'kube_exists'],
] as const)('%s', (_, before, method, reason) => {
  const conflict = { reason }
  const leftoverDeleted = before === leftover
  const writes = leftoverDeleted ? ['deleteSecret', method] : [method]
  const calls = [...writes, 'getSecret']

  test.each(['Mint', 'Revoke'] as const)('by a %s records the current rules', async (operation) => {
    const { sent } = await mint(before, { operation })
    expect(sent?.metadata.annotations).toMatchObject({ 'credentials.cozystack.io/declared-by': 'new-rules' })
  })

  test.each([...UNCERTAIN, conflict])('succeeds after %j if a read finds our value', async (writeError) => {
    expect(await mint(before, { writeError })).toMatchObject({ ok: true, calls })
  })

  test.each(UNCERTAIN)('has an unknown outcome after %j if the read does not', async (writeError) => {
    const failure = { reason: 'outcome_unknown', leftoverDeleted }
    for (const getSecret of [reading(current), reading(theirs), reading(), failing(TIMEOUT)])
      expect(await mint(before, { writeError, kube: { getSecret } })).toMatchObject({ failure, calls })
  })

  test.each<KubeFailure>([...REFUSALS, { reason: 'kube_absent' }])('stops after $reason', async (cause) => {
    const failure = { reason: 'write_refused', cause, leftoverDeleted }
    expect(await mint(before, { writeError: cause })).toMatchObject({ failure, calls: writes })
  })

  test.each(UNCERTAIN)('in a dry run is known to have changed nothing after %j', async (cause) => {
    const kube = { deleteSecret: failing(cause) }
    expect(await mint(before, { dryRun: true, writeError: cause, kube })).toMatchObject({
      failure: { reason: 'write_refused', cause, leftoverDeleted: false },
      calls: [writes[0]],
    })
  })

  test.each([
    [changed(BY_JANE), reading(theirs)],
    [{ reason: 'outcome_unknown', leftoverDeleted }, failing(TIMEOUT)],
    [changed('no longer exists'), reading()],
    [{ reason: 'secret_terminating' }, reading(terminating(current))],
  ])('is not retried after a conflict, and reports %j', async (failure, getSecret) => {
    const kube = { getSecret }
    expect(await mint(before, { writeError: conflict, kube })).toMatchObject({ failure, calls })
  })

  test('fails if an admission plugin changes the value', async () => {
    const { failure } = await mint(before, { kube: { [method]: reading(theirs) } })
    expect(failure).toEqual({ reason: 'value_altered', name: CREDENTIAL, secret: SECRET, dryRun: false })
  })

  test('applies the time limit to the write, but not to the read after it', async () => {
    const { argumentsOf } = await mint(before, { writeError: TIMEOUT })
    expect(argumentsOf(method)[0]?.[1]?.signal).toBe(writeSignal)
    expect(argumentsOf('getSecret')).toEqual([[NAMESPACE, SECRET]])
  })
})

test('an update and a delete are conditional on the UID and version that were read', async () => {
  const read = { uid: 'read-uid', resourceVersion: '7' }
  expect((await mint(accountSecret({ metadata: read }))).sent?.metadata).toMatchObject(read)
  const { argumentsOf } = await mint(accountSecret({ metadata: { ...leftover.metadata, ...read } }))
  expect(argumentsOf('deleteSecret')[0]?.slice(0, 3)).toEqual([NAMESPACE, SECRET, read])
})

const VALUE = `reversed:${'a'.repeat(32)}`
const data = { password: btoa(VALUE) }
const withoutOrigin = accountAnnotations({ 'credentials.cozystack.io/origin': '' })

test.each([
  ['the old value', current, false, 'changed: read it again'],
  [
    'a foreign Secret',
    accountSecret({ data: {}, metadata: { annotations: withoutOrigin } }),
    false,
    'changed: read it again',
  ],
  ['our value in another object', accountSecret({ data, metadata: { uid: 'other' } }), false, BY_JANE],
  ['our value after a dry run', accountSecret({ data }), true, BY_JANE],
])('a conflict is reported if the read finds %s', async (_, found, dryRun, how) => {
  const kube = { getSecret: reading(found) }
  const { failure } = await mint(current, { writeError: CONFLICT, derive: async () => VALUE, dryRun, kube })
  expect(failure).toMatchObject(changed(how))
})

test.each<readonly [KubeFailure, object | undefined, readonly string[]]>([
  [{ reason: 'kube_absent' }, undefined, ['createSecret']],
  [CONFLICT, changed(BY_JANE), ['getSecret']],
  ...REFUSALS.map(
    (cause) => [cause, { reason: 'write_refused', cause, leftoverDeleted: false }, []] as const,
  ),
  ...UNCERTAIN.map((cause) => [cause, { reason: 'outcome_unknown', leftoverDeleted: true }, []] as const),
])('a leftover is replaced only if it is known to be gone: %j', async (cause, failure, next) => {
  const kube = { deleteSecret: failing(cause), getSecret: reading(theirs) }
  expect(await mint(leftover, { kube })).toMatchObject({ failure, calls: ['deleteSecret', ...next] })
})

test('a foreign Secret causes a Warning Event on the release, except in a dry run', async () => {
  const foreign = accountSecret({ type: 'Opaque' })
  const regarding = { kind: 'HelmRelease', uid: release.metadata.uid }
  expect((await mint(foreign)).events).toMatchObject([{ type: 'Warning', regarding }])
  expect((await mint(foreign, { dryRun: true })).events).toEqual([])
})

describe('nothing is written', () => {
  const refused = (failure: object) => ({ failure, calls: [], events: [] })

  test('while a leftover is being deleted', async () => {
    expect(await mint(terminating(leftover))).toMatchObject(refused({ reason: 'secret_terminating' }))
  })

  test.each([
    [{ uid: 'other', resourceVersion: '10' }, current, changed(BY_JANE, ['uid'])],
    [{ uid: 'other', resourceVersion: '9' }, current, changed(BY_JANE, ['uid', 'resourceVersion'])],
    [{ uid: 'secret-uid-1' }, undefined, changed('no longer exists', ['uid'])],
  ])('if the preconditions %j fail', async (preconditions, secret, failure) => {
    expect(await mint(secret, { preconditions })).toMatchObject(refused(failure))
  })

  test('if the caller disconnects while the value is derived', async () => {
    const caller = new AbortController()
    const derive = async () => {
      caller.abort()
      return VALUE
    }
    const result = await mint(undefined, { derive, signal: caller.signal })
    expect(result).toMatchObject(refused({ reason: 'caller_gone' }))
  })

  test.each<[string, Format['derive']]>([
    ['is empty', async () => ''],
    ['has the wrong shape', async () => 'reversed:'],
    ['ends in a newline', async () => `${VALUE}\n`],
    ['contains the password', async ({ password }) => `reversed:${password}`],
  ])('if the derived value %s', async (_, derive) => {
    expect(await mint(current, { derive })).toMatchObject(refused({ reason: 'value_not_canonical' }))
  })
})

test('an old bcrypt value in another key is not replaced once the request has timed out', async () => {
  const old = `$2b$10$${'.'.repeat(53)}`
  const wrote = { id: valueId(old), format: 'bcrypt', key: 'old', username: 'web' }
  const history = JSON.stringify([{ ...mintedByJane, wrote }])
  const before = accountSecret({
    data: { username: btoa('web'), old: btoa(old) },
    metadata: { annotations: accountAnnotations({ 'credentials.cozystack.io/history': history }) },
  })
  const hashing = vi.spyOn(bcrypt, 'derive')
  onTestFinished(() => hashing.mockRestore())
  const deadline = new AbortController()
  const { failure, calls } = await mint(before, {
    signal: deadline.signal,
    derive(...args) {
      deadline.abort()
      return reversing.derive(...args)
    },
  })
  expect([failure, calls]).toEqual([{ reason: 'caller_gone' }, []])
  expect(hashing.mock.settledResults).toMatchObject([{ type: 'rejected' }])
})
