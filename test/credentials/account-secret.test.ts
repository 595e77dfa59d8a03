import { describe, expect, test } from 'vitest'
import { encodeData } from '../../src/core/text.ts'
import {
  changedSecret,
  holderOf,
  holdsValue,
  newSecret,
  usernameIn,
} from '../../src/credentials/account-secret.ts'
import type { AccountRecord } from '../../src/credentials/record.ts'
import type { OwnerReference, StoredSecret } from '../../src/k8s/objects.ts'
import {
  accountAnnotations,
  accountSecret,
  applicationLabels,
  OTHER_RELEASE_UID,
  accountSecretOf as of,
  ownerReference,
  RELEASE_UID,
} from '../helpers/orders.ts'

const ORIGINS = ['NotIssued', 'Migrated', 'Minted', 'Revoked', '', undefined] as const
const TYPES = ['kubernetes.io/basic-auth', 'Opaque', undefined] as const
const USERNAMES = ['web', 'Web', undefined] as const
const UIDS = [RELEASE_UID, OTHER_RELEASE_UID, undefined] as const
const ADOPT = ['true', 'false', undefined] as const

interface Marks {
  readonly origin: (typeof ORIGINS)[number]
  readonly type: (typeof TYPES)[number]
  readonly username: (typeof USERNAMES)[number]
  readonly owner: (typeof UIDS)[number]
  readonly annotated: (typeof UIDS)[number]
  readonly adopt: (typeof ADOPT)[number]
}

const present = (record: Readonly<Record<string, string | undefined>>): Record<string, string> =>
  Object.fromEntries(Object.entries(record).filter((pair): pair is [string, string] => pair[1] !== undefined))

function secretWith({ origin, type, username, owner, annotated, adopt }: Marks): StoredSecret {
  const { type: _type, ...secret } = accountSecret({
    data: present({ username: username && encodeData(username), password: encodeData('v') }),
    metadata: {
      ownerReferences: owner === undefined ? [] : [ownerReference(owner)],
      annotations: present({
        'credentials.cozystack.io/origin': origin,
        'credentials.cozystack.io/release-uid': annotated,
        'credentials.cozystack.io/adopt': adopt,
      }),
    },
  })
  return type === undefined ? secret : { ...secret, type }
}

const everyCombination: readonly Marks[] = ORIGINS.flatMap((origin) =>
  TYPES.flatMap((type) =>
    USERNAMES.flatMap((username) =>
      UIDS.flatMap((owner) =>
        UIDS.flatMap((annotated) =>
          ADOPT.map((adopt) => ({ origin, type, username, owner, annotated, adopt })),
        ),
      ),
    ),
  ),
)

/** The ways, of owner reference, annotation and mark, in which a Secret may belong to this release. */
const OF_THIS_RELEASE = new Set([
  `${RELEASE_UID} ${RELEASE_UID} *`,
  `${RELEASE_UID} - *`,
  `- ${RELEASE_UID} *`,
  '- - true',
])
const belongsHere = ({ owner, annotated, adopt }: Marks): boolean => {
  const marks = `${owner ?? '-'} ${annotated ?? '-'}`
  return OF_THIS_RELEASE.has(`${marks} *`) || OF_THIS_RELEASE.has(`${marks} ${adopt}`)
}

describe('of every combination of origin, type, username, owner, annotation and mark', () => {
  const held = everyCombination.map(
    (marks) => [marks, holderOf(secretWith(marks), 'web', RELEASE_UID).is] as const,
  )
  const of = (holder: string) => held.filter(([, is]) => is === holder).map(([marks]) => marks)

  test('without one of our origins and our type it is foreign, with them it never is', () => {
    for (const { origin, type } of of('foreign')) {
      expect(origin === undefined || origin === '' || type !== 'kubernetes.io/basic-auth').toBe(true)
    }
    for (const { origin, type } of [...of('ours'), ...of('leftover')]) {
      expect(['NotIssued', 'Migrated', 'Minted', 'Revoked']).toContain(origin)
      expect(type).toBe('kubernetes.io/basic-auth')
    }
  })

  test('ours has this username, at least one mark of this release or the adoption mark, and no mark of another', () => {
    for (const marks of of('ours')) {
      expect(marks.username).toBe('web')
      expect(belongsHere(marks)).toBe(true)
    }
    for (const marks of of('leftover')) expect(marks.username === 'web' && belongsHere(marks)).toBe(false)
  })
})

test('another HelmRelease version is an owner, another kind of owner is none', () => {
  const byVersion = (apiVersion: string, kind: string, uid: string): OwnerReference => ({
    apiVersion,
    kind,
    name: 'x',
    uid,
  })
  const held = (...ownerReferences: readonly OwnerReference[]) =>
    holderOf(accountSecret({ metadata: { ownerReferences } }), 'web', RELEASE_UID).is
  expect(held(byVersion('helm.toolkit.fluxcd.io/v2beta2', 'HelmRelease', OTHER_RELEASE_UID))).toBe('leftover')
  expect(held(byVersion('helm.toolkit.fluxcd.io/v2beta2', 'HelmRelease', RELEASE_UID))).toBe('ours')
  expect(held(byVersion('apps/v1', 'Deployment', OTHER_RELEASE_UID))).toBe('ours')
  expect(held(byVersion('helm.cattle.io/v1', 'HelmRelease', OTHER_RELEASE_UID))).toBe('ours')
  expect(held(ownerReference(RELEASE_UID), ownerReference(OTHER_RELEASE_UID))).toBe('leftover')
})

test('a username that is no UTF-8, or no base64, is nobody', () => {
  for (const username of [Buffer.from([0xff]).toString('base64'), '%']) {
    const secret = accountSecret({ data: { username } })
    expect(usernameIn(secret)).toBeUndefined()
    expect(holderOf(secret, 'web', RELEASE_UID).is).toBe('leftover')
  }
})

test('SEC-04: of another type it is foreign, and the reason says that a type cannot change', () => {
  const holder = holderOf(accountSecret({ type: 'Opaque' }), 'web', RELEASE_UID)
  expect(holder).toMatchObject({ is: 'foreign', why: expect.stringContaining('a type cannot change') })
})

const record: AccountRecord = {
  origin: 'Minted',
  history: [{ operation: 'Mint', at: '2026-10-02T09:14:07Z', by: 'jane' }],
}

test('SEC-06: after a write there is one HelmRelease owner with the present UID; the owners of others stay', () => {
  const others: OwnerReference = { apiVersion: 'v1', kind: 'ConfigMap', name: 'c', uid: 'c-uid' }
  const written = (...ownerReferences: readonly OwnerReference[]) =>
    changedSecret(of, accountSecret({ metadata: { ownerReferences } }), 'v', record).metadata.ownerReferences
  expect(written(ownerReference(OTHER_RELEASE_UID), others)).toEqual([others, ownerReference(RELEASE_UID)])
  expect(written(ownerReference(RELEASE_UID), ownerReference(OTHER_RELEASE_UID))).toEqual([
    ownerReference(RELEASE_UID),
  ])
  expect(written()).toEqual([ownerReference(RELEASE_UID)])
})

test('SEC-12: what others have put on the Secret stays, known to us or not', () => {
  const current = {
    ...accountSecret({
      data: { username: encodeData('web'), password: encodeData('old'), pgpass: encodeData('kept') },
      metadata: {
        labels: { team: 'x' },
        annotations: accountAnnotations({ note: 'y' }),
        finalizers: ['example.com/hold'],
      },
    }),
    futureField: { kept: true },
  }
  const metadata = { ...current.metadata, futureMeta: ['kept'] }
  const written = changedSecret(of, { ...current, metadata }, 'new', record)
  expect(written).toMatchObject({
    futureField: { kept: true },
    data: { username: encodeData('web'), password: encodeData('new'), pgpass: encodeData('kept') },
    metadata: {
      uid: 'secret-uid-1',
      resourceVersion: '10',
      labels: { team: 'x', 'cnpg.io/reload': 'true' },
      annotations: { note: 'y', 'credentials.cozystack.io/origin': 'Minted' },
      finalizers: ['example.com/hold'],
      futureMeta: ['kept'],
    },
  })
})

test('a label of a definition never overrides one of ours', () => {
  const claiming = {
    ...of,
    secretLabels: {
      'credentials.cozystack.io/account': 'false',
      'apps.cozystack.io/application.name': 'other',
    },
  }
  expect(newSecret(claiming, 'v', record).metadata.labels).toEqual({
    'credentials.cozystack.io/account': 'true',
    ...applicationLabels,
  })
})

test('a stored value is compared byte for byte', () => {
  const secret = accountSecret({ data: { password: encodeData('v') } })
  expect(holdsValue(secret, 'v')).toBe(true)
  expect(['V', 'v\n', '', 'vv'].some((value) => holdsValue(secret, value))).toBe(false)
  expect(holdsValue(accountSecret({ data: {} }), '')).toBe(false)
})
