/** The parts of the example in docs/databases/tls-for-clients.md fit together. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { readAccountSet } from '../../../cli/check/account-set-manifest.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { inheritableTlsMode } from '../../../controllers/k8s/client-tls.ts'
import { render } from '../../../controllers/logins/secret/secret.ts'
import { decodeData } from '../../../src/core/text.ts'
import { codeOf } from '../../support/pages/code.ts'

const accountSet = parse(codeOf('#tls-account-set'))
const login = parse(codeOf('#connecting-login'))

test('its manifests are valid', () => {
  expect([...readAccountSet(accountSet).problems, ...findRejections('Login', login)]).toEqual([])
})

test('the pod gets the documented URI, and mounts the CA at the path in that URI', () => {
  const { data = {} } = render(
    login,
    undefined,
    { username: 'web-a', password: 'PASSWORD' },
    {
      ...{ namespace: 'db', name: 'orders.web-a', id: '1', revision: 1, at: '', request: '' },
      ...{ isRolling: false, retiring: [], address: 'postgresql://orders.db.svc:5432/app' },
      tls: { mode: inheritableTlsMode(accountSet.spec.server) ?? 'disable', ca: 'the CA' },
    },
  )
  const { containers, volumes } = parse(codeOf('#connecting-pod'))
  const [{ env, volumeMounts }] = containers
  const [{ key, path }] = volumes[0].secret.items
  expect(decodeData(data[env[0].valueFrom.secretKeyRef.key])).toBe(codeOf('#tls-uri').trim())
  expect([`${volumeMounts[0].mountPath}/${path}`, decodeData(data[key])]).toEqual([
    login.spec.secret.caFile,
    'the CA',
  ])
})
