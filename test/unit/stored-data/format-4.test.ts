/** test/released-builds/stored-data/format-4.ts runs the operator and the helper on the same samples, with real servers. */
import { beforeAll, describe, expect, test } from 'vitest'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { readMarker, toOpenUser } from '../../../controllers/databases/ownership-marker.ts'
import { findClaim, findUnrecorded, lastDelivery } from '../../../controllers/logins/secret/last-delivery.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { nextRotationTime } from '../../../controllers/logins/status.ts'
import { summarizeSecret } from '../../../controllers/operator/kubernetes/account-secret.ts'
import {
  byCredential,
  type StatusByCredential,
} from '../../../controllers/operator/reconcile/desired-state.ts'
import { findOriginal, findRevokingAccounts } from '../../../controllers/operator/reconcile/renamed.ts'
import { collectionOf, fixture } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { type SyncPlace, syncPlace } from '../../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import {
  findAccount,
  loadSets,
  madeAt,
  type StoredSets,
  storedSets,
} from '../../support/samples/stored-account-sets.ts'

/** Verifiers are slow to check, so only these get new passwords. */
const REISSUED = /^orders\.(limited|left-a)$/

/** A message may be reworded. */
const withoutMessages = (value: object) =>
  JSON.parse(JSON.stringify(value), (key, each) => (key === 'message' ? undefined : each))

describe.each(storedSets)('on $engine', (stored) => {
  let place: SyncPlace
  beforeAll(async () => {
    place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)
  })
  const call = (method: string, path: string, spec?: object) =>
    callOver(place, method, `credentials/${path}`, stored.engine, spec)

  describe.each(stored.accounts)('$credential', ({ credential, password, note, object, shown }) => {
    const read = () => place.admin.get(`${collectionOf(object)}/${object.metadata.name}`)

    test('has an ownership marker that is parsed completely', () => {
      expect(readMarker(note)).toMatchObject(JSON.parse(note).mintonce)
    })

    if (shown.status.conditions[0].status === 'True')
      test('has the IDs in its ownership marker, so that nothing is reapplied', () => {
        const { passwordId, revokeId } = JSON.parse(note).mintonce
        expect(summarizeSecret(object).password).toMatchObject(
          passwordId
            ? { is: 'live', id: passwordId, lastRevokeId: revokeId }
            : { is: 'revoked', id: revokeId },
        )
      })

    test('is shown unchanged', async () => {
      const { body } = await call('GET', credential)
      expect(body).toMatchObject(withoutMessages({ spec: shown.spec, status: shown.status }))
    })

    if (REISSUED.test(credential))
      test('stays in its AccountSet after minting and revoking, which invalidate the stored password', async () => {
        const { address, accountSet } = shown.spec
        const works = async (text = '') => accepts(decode((await read()).data.password), text)
        expect(await works(password)).toBe(true)

        const minted = (await call('POST', `${credential}/mint`, { force: true })).body.status
        expect(minted).toMatchObject({ address, accountSet })
        expect([await works(minted.password), await works(password)]).toEqual([true, false])

        const revoked = (await call('POST', `${credential}/revoke`, {})).body.status
        expect(revoked).toMatchObject({ address, accountSet })
        expect(await works(minted.password)).toBe(false)
        expect((await call('GET', credential)).body.spec).toMatchObject(shown.spec)
      })
  })
})

describe.each<Anything>(fixture('logins', 4).items)('the Login $name', ({ objects }) => {
  const [login, secret] = ['Login', 'Secret'].map((wanted) =>
    objects.find(({ kind }: Anything) => kind === wanted),
  )

  test('is valid, and keeps its claim, its undelivered passwords and its next rotation', () => {
    const { claim, delivering = [], nextRotationTime: next } = login.status
    const last = lastDelivery(login, secret)
    expect(findRejections('Login', login)).toEqual([])
    expect(findClaim(login, secret)).toEqual(claim)
    expect(findUnrecorded(login, last)).toEqual(delivering)
    expect(last && nextRotationTime(login, last)).toBe(next && Date.parse(next))
  })

  if (secret)
    test('has a record that is parsed completely, and a Secret that renders to the same bytes', () => {
      const text = secret.metadata.annotations['delivery.credentials.cozystack.io/record']
      const { digest: _digest, keys: _keys, ...fields } = JSON.parse(text)
      const [delivery, pair] = [readDelivery(secret), readUserCredentials(secret)]
      expect(delivery).toMatchObject(fields)
      expect(delivery && pair && render(login, secret, pair, delivery)).toEqual(secret)
    })
})

describe.each(['orders.revoked', 'orders.reminted'])(
  'a renamed user with the revoked password of %s',
  (name) => {
    const { sets, accounts } = storedSets[0] as StoredSets
    const { credential, username, object } = findAccount(accounts, name)
    const history = JSON.parse(object.metadata.annotations['credentials.cozystack.io/history'])
    const renamed = toOpenUser('renamed', { owner: '', passwordId: history.at(-1).wrote.id }, true)

    async function isDueForLock(lastStatus: StatusByCredential): Promise<boolean> {
      const cluster: Anything = { getSecret: async () => object }
      const served: Anything = { is: 'listed', credential, username, secret: summarizeSecret(object) }
      return (await findOriginal(findRevokingAccounts(cluster, [served], lastStatus), renamed)) !== undefined
    }

    test('is not locked by the upgrade, because the stored status shows that the Secret is applied', async () => {
      const { status } = sets.find(({ metadata }) => metadata.name === 'orders')
      expect(await isDueForLock(byCredential(status.users))).toBe(false)
    })

    test('is locked if the revocation is not applied yet', async () => {
      expect(await isDueForLock(byCredential([]))).toBe(true)
    })
  },
)
