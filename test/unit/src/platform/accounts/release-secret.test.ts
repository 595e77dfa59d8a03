import { describe, expect, test } from 'vitest'
import { readCredential } from '../../../../../src/credentials/view/view.ts'
import type { OwnerReference, StoredSecret } from '../../../../../src/k8s/objects.ts'
import {
  adoptableSecret,
  adoptedSecret,
  changedSecret,
  classifySecret,
  hasOwner,
  holdsValue,
  isAdopted,
  newSecret,
  readReleaseUid,
  reassignedSeed,
  undeclaredSecret,
} from '../../../../../src/platform/accounts/release-secret.ts'
import {
  accountAnnotations,
  accountSecret,
  accountSecretOf,
  applicationLabels,
  mintedByJane,
  OTHER_RELEASE_UID as OTHER,
  RELEASE_UID as OURS,
  ownerReference,
  release,
} from '../../../../support/samples/orders.ts'

const ACCOUNT = 'credentials.cozystack.io/account'
const UID = 'credentials.cozystack.io/release-uid'
const ADOPT = 'credentials.cozystack.io/adopt'
const SINCE = 'credentials.cozystack.io/undeclared-since'
const HISTORY = 'credentials.cozystack.io/history'

const owner = ownerReference()
const otherOwner = ownerReference(OTHER)
const widget = { ...otherOwner, kind: 'Widget' }
const record = { origin: 'Minted', history: [mintedByJane] }
const { [UID]: _uid, ...unmarked } = accountAnnotations({ note: 'kept' })

const secretWith = (ownerReferences: OwnerReference[], marks: object) =>
  accountSecret({
    immutable: true,
    metadata: { ownerReferences, annotations: { ...unmarked, ...marks }, finalizers: ['example.org/keep'] },
  })

test.each([
  // Owners, annotations; then the expected class, release UID and whether it is adopted.
  [[owner], { [UID]: OURS }, 'ours', OURS, true],
  [[{ ...owner, apiVersion: 'helm.toolkit.fluxcd.io/v2beta2' }], { [UID]: OURS }, 'ours', OURS, true],
  [[owner], { [UID]: OURS, [ADOPT]: 'true' }, 'ours', OURS, false],
  [[owner], { [UID]: OURS, [ADOPT]: 'false' }, 'ours', OURS, false],
  [[owner], {}, 'ours', OURS, false],
  [[widget], { [UID]: OURS }, 'ours', OURS, false],
  [[{ ...owner, kind: 'Widget' }], { [UID]: OURS }, 'ours', OURS, false],
  [[{ ...otherOwner, apiVersion: 'helm.cattle.io/v1' }], { [UID]: OURS }, 'ours', OURS, false],
  [[], { [ADOPT]: 'true' }, 'ours', undefined, false],
  [[], { [ADOPT]: 'false' }, 'leftover', undefined, false],
  [[otherOwner], { [ADOPT]: 'true' }, 'leftover', OTHER, false],
  [[otherOwner], { [UID]: OURS }, 'leftover', undefined, false],
  [[owner], { [UID]: OTHER }, 'leftover', undefined, false],
  [[owner, otherOwner], {}, 'leftover', undefined, false],
])('a Secret with the owners %j and the marks %j is %s', (owners, marks, ...expected) => {
  const secret = secretWith(owners, marks)
  expect([classifySecret(secret, 'web', OURS).is, readReleaseUid(secret), isAdopted(secret, OURS)]).toEqual(
    expected,
  )
})

test('only a HelmRelease counts as an owner', () => {
  expect([otherOwner, widget].map((each) => hasOwner(secretWith([each], {})))).toEqual([true, false])
})

test.each([btoa('\xff'), '%'])(
  'an adoptable Secret with the undecodable username %s is a leftover',
  (username) => {
    const secret = { ...secretWith([], { [ADOPT]: 'true' }), data: { username } }
    expect(classifySecret(secret, 'web', OURS).is).toBe('leftover')
  },
)

test('a Secret of another type is foreign, because a type cannot change', () => {
  const existing = classifySecret(accountSecret({ type: 'Opaque' }), 'web', OURS)
  expect(existing).toMatchObject({ is: 'foreign', why: expect.stringContaining('a type cannot change') })
})

const MARKS = { [UID]: OTHER, [ADOPT]: 'false', [SINCE]: 'earlier' }

describe.each<[string, (secret: StoredSecret) => StoredSecret, OwnerReference[], object]>([
  ['adopted', (secret) => adoptedSecret(secret, release), [owner], { [UID]: OURS }],
  ['reassigned', (secret) => reassignedSeed(secret, 'new'), [otherOwner], { ...MARKS, [UID]: 'new' }],
  ['undeclared', (secret) => undeclaredSecret(secret, 'now'), [otherOwner], { ...MARKS, [SINCE]: 'now' }],
  ['adoptable', adoptableSecret, [], { [ADOPT]: 'true' }],
])('marking a Secret as %s', (_, mark, owners, marks) => {
  test('returns a copy in which only the marks differ', () => {
    const before = secretWith([widget, otherOwner], MARKS)
    expect(mark(before)).toEqual(secretWith([widget, ...owners], marks))
    expect(before).toEqual(secretWith([widget, otherOwner], MARKS))
  })

  test('makes room by shortening an oversized history', () => {
    const history = (length: number) => ({ [HISTORY]: JSON.stringify(Array(length).fill(mintedByJane)) })
    expect(mark(secretWith([], history(2000))).metadata.annotations).toMatchObject(history(10))
  })
})

test('an update keeps fields that this version does not know', () => {
  const unknown = { futureField: true, metadata: { uid: 'u', futureField: true } }
  expect(changedSecret(accountSecretOf, accountSecret(unknown), 'new', record)).toMatchObject(unknown)
})

test('a definition cannot override our labels', () => {
  const secretLabels = { [ACCOUNT]: 'false', 'apps.cozystack.io/application.name': 'other' }
  const { metadata } = newSecret({ ...accountSecretOf, secretLabels }, 'v', record)
  expect(metadata.labels).toEqual({ [ACCOUNT]: 'true', ...applicationLabels })
})

test('a stored value is compared byte for byte', () => {
  const secret = accountSecret({ data: { password: btoa('v') } })
  expect(['v', 'V', 'v\n', '', 'vv'].filter((value) => holdsValue(secret, value))).toEqual(['v'])
  expect(holdsValue(accountSecret({ data: {} }), '')).toBe(false)
})

test('a Credential shows the exact username in its Secret', () => {
  expect(readCredential(accountSecret({ data: { username: btoa('WEB') } }))?.view.spec.user).toBe('WEB')
})

const labelsWithout = (label: string) =>
  Object.fromEntries(
    Object.entries({ [ACCOUNT]: 'true', ...applicationLabels }).filter(([key]) => key !== label),
  )

test.each([
  { metadata: { labels: { ...applicationLabels, [ACCOUNT]: 'yes' } } },
  { metadata: { annotations: {} } },
  { metadata: { name: 'postgres-orders.web' } },
  { metadata: { name: 'web.account' } },
  { data: {} },
  { data: { username: btoa('\xff') } },
  ...Object.keys(applicationLabels).map((label) => ({ metadata: { labels: labelsWithout(label) } })),
])('a Secret with %j is not shown as a Credential', (change) => {
  expect(readCredential(accountSecret(change))).toBeUndefined()
})
