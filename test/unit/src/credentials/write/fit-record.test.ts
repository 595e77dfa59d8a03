import { expect, test } from 'vitest'
import { exampleSecret } from '../../../../../cli/sandbox/example.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  RELEASE,
  SECRETS,
  type SyncPlace,
  syncPlace,
  users,
} from '../../../../support/in-memory/sync-place.ts'

const name = `${RELEASE}.web`
const FILLER = 'example.org/filler'

test.each<[string, (place: SyncPlace) => Promise<unknown>]>([
  ['a definition', (place) => place.orders(users('web'))],
  [
    'a Secret',
    ({ admin }) =>
      admin.create(SECRETS, {
        ...exampleSecret,
        metadata: { ...exampleSecret.metadata, name: `${name}.account` },
      }),
  ],
  [
    'a template',
    ({ admin }) =>
      admin.create(`/apis/cozystack.io/v1alpha1/namespaces/${TENANT}/credentialtemplates`, {
        apiVersion: 'cozystack.io/v1alpha1',
        kind: 'CredentialTemplate',
        metadata: { name },
        spec: { username: 'web', format: { name: 'sha256' } },
      }),
  ],
])('an account of %s can be revoked when annotations fill its Secret', async (_, declare) => {
  const place = await syncPlace()
  const post = (verb: string) => callOver(place, 'POST', `credentials/${name}/${verb}`)
  const fill = () =>
    place.changeSecret('web', ({ metadata: { annotations } }) => {
      annotations[FILLER] = ''
      annotations[FILLER] = 'x'.repeat(262_144 - Object.entries(annotations).flat().join('').length)
    })
  const namesFiller = expect.stringContaining(FILLER)
  await declare(place)
  await post('mint')
  await fill()
  expect(await post('mint')).toMatchObject({ status: 201, warning: namesFiller })
  expect(await post('revoke')).toMatchObject({ status: 201, warning: namesFiller })
  await fill()
  expect(await post('mint')).toMatchObject({ status: 422, body: { message: namesFiller } })
})
