/** The parts of the example in docs/databases/tls-for-clients.md fit together. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { readAccountSet } from '../../../src/cli/check/account-set-manifest.ts'
import { findRejections } from '../../../src/cli/shared/manifests/crd/validate.ts'
import { render } from '../../../src/controllers/logins/secret/secret.ts'
import { decodeData } from '../../../src/core/text.ts'
import { inheritableTlsMode } from '../../../src/k8s/crds/client-tls.ts'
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
