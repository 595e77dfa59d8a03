/** The mistakes that people make in their first requests. */
import { expect, test } from 'vitest'
import { openExample } from '../../../../cli/local-server/example.ts'
import { createDeps, servicesFor } from '../../../../cli/shared/command-services.ts'
import { createApp } from '../../../../src/app.ts'
import { readConfig } from '../../../../src/config/config.ts'
import { sendOver } from '../../../../src/k8s/send.ts'

const API = '/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials'
const MINT = `${API}/orders.web/mint`
const ROUTE = /API group core\.cozystack\.io.* POST to \/apis\/core\.cozystack\.io\/v1alpha1\/\S+\/mint$/

async function call(path: string, { method = 'POST', token = 'tenant-admin', body = '' } = {}) {
  const config = await readConfig({ MINTONCE_LOG_LEVEL: 'error' })
  const rolesFolder = new URL('../../../../deploy/base/rbac/', import.meta.url)
  const { kube } = await openExample({ deps: createDeps(config), rolesFolder, audiences: config.audiences })
  const headers = { 'Content-Type': 'application/json', ...(token && { Authorization: `Bearer ${token}` }) }
  const app = createApp(servicesFor(config, sendOver(kube)))
  return (await app.request(path, { method, headers, body: body || null })).text()
}

// biome-ignore format: a table
test.each([
  ['the bare URL', '/', { method: 'GET', token: '' }, 404, 'NotFound', ROUTE],
  ['the other API group', MINT.replace('core.', 'credentials.'), {}, 404, 'NotFound', ROUTE],
  ['a misspelled operation', `${API}/orders.web/mnit`, {}, 404, 'NotFound', ROUTE],
  ['the web UI while it is off', '/ui/', { method: 'GET' }, 400, 'BadRequest', /To enable the web UI.*"npm run dev"/],
  ['the web UI without the slash', '/ui', { method: 'GET' }, 404, 'NotFound', /To enable the web UI.*"npm run dev"/],
  ['a username as the name', `${API}/orders.ci_bot/mint`, {}, 400, 'BadRequest', /list the credentials/],
  ['a missing token', MINT, { token: '' }, 401, 'Unauthorized', /"Authorization: Bearer TOKEN"/],
  ['GET on mint', MINT, { method: 'GET' }, 405, 'MethodNotAllowed', /use POST$/],
  ['GET on revoke', `${API}/orders.web/revoke`, { method: 'GET' }, 405, 'MethodNotAllowed', /use POST$/],
  ['spec.ttl', MINT, { body: '{"spec":{"ttl":"1h"}}' }, 400, 'BadRequest', /spec\.expirationSeconds/],
  ['a misplaced precondition', MINT, { body: '{"resourceVersion":"1"}' }, 400, 'BadRequest', /spec\.preconditions\.resourceVersion/],
  ['a misspelled name', `${API}/orders.wbe/mint`, {}, 404, 'NotFound', /"orders\.wbe" not found: check the name/],
])('the error for %s has the remedy', async (_, path, options, code, reason, message) => {
  expect(JSON.parse(await call(path, options))).toMatchObject({ code, reason, message: expect.stringMatching(message) })
})

test.each(['', 'stranger'])(
  'with the token %j, a typo gets the same error as an existing account',
  async (token) => {
    const missing = await call(`${API}/orders.wbe/mint`, { token })
    expect(missing.replaceAll('wbe', 'web')).toBe(await call(MINT, { token }))
  },
)
