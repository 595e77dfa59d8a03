/** The client and the plugins of the last release must be able to tell from a failure whether anything was stored. */
import { expect, test } from 'vitest'
import { releaseOf } from '../../contract/tenant.ts'
import { type Rule, statusBody } from '../../support/in-memory/faults.ts'
import { IS_SOAK } from '../../support/soak.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { install, load, startCluster } from '../installation.ts'

const namespace = 'tenant-acme'
const DEFINITIONS = '/apis/cozystack.io/v1alpha1/applicationdefinitions'
const HELM_RELEASES = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases`

const refuses = (code: number, reason: string, message = 'no') => ({
  answer: code,
  body: statusBody(code, reason, message),
})

/** A user, the calls for its account that go wrong and how; then the client's outcome and the plugin's exit code. */
const FAULTS: readonly (readonly [string, RegExp, Rule['fault'], string, number])[] = [
  ['review-fails', /subjectaccessreviews/, refuses(500, 'InternalError'), 'unchanged', 1],
  ['read-fails', /^GET .*secrets/, refuses(500, 'InternalError'), 'unchanged', 1],
  ['read-forbidden', /^GET .*secrets/, refuses(403, 'Forbidden'), 'unchanged', 1],
  ['read-garbled', /^GET .*secrets/, { answer: 200, body: '<html>' }, 'unchanged', 1],
  ['read-cut', /^GET .*secrets/, { breaks: 'after' }, 'unchanged', 7],
  ['read-times-out', /^GET .*secrets/, refuses(504, 'Timeout'), 'unchanged', 1],
  ['token-expired', /^P.*secrets/, refuses(401, 'Unauthorized'), 'unchanged', 1],
  ['write-forbidden', /^P.*secrets/, refuses(403, 'Forbidden'), 'unchanged', 1],
  ['quota', /^P.*secrets/, refuses(403, 'Forbidden', 'exceeded quota: small,'), 'unchanged', 5],
  ['write-invalid', /^P.*secrets/, refuses(422, 'Invalid'), 'unchanged', 1],
  ['write-conflicts', /^P.*secrets/, refuses(409, 'AlreadyExists'), 'unchanged', 5],
  ['write-throttled', /^P.*secrets/, refuses(429, 'TooManyRequests'), 'unchanged', 7],
  ['write-fails', /^P.*secrets/, { answer: 500 }, 'unknown', 6],
  ['write-times-out', /^P.*secrets/, { answer: 504 }, 'unknown', 6],
  ['write-cut', /^P.*secrets/, { breaks: 'halfway' }, 'unknown', 6],
]

const connect = (baseUrl: string) =>
  load(LAST_RELEASE, 'dist/client/client.js').createClient({ baseUrl, token: 'tenant-admin' })

function withBothServers(title: string, check: (server: Version) => Promise<void>) {
  // This checks only the test itself, because none of today's code takes part.
  if (IS_SOAK) test(`${title} with the server of the last release`, () => check(LAST_RELEASE))
  test(`${title} with today's server`, () => check('today'))
}

withBothServers('the client and plugins tell "unchanged" from "unknown"', async (server) => {
  const { admin, faults, addresses, bash } = await install({ tools: LAST_RELEASE, server })
  const users = Object.fromEntries(FAULTS.map(([user]) => [user, {}]))
  await admin.create(HELM_RELEASES, releaseOf('Postgres', 'faulty', { users }))
  for (const [user, call, fault] of FAULTS) {
    faults.add({
      fault,
      when: ({ method, path, body }) => call.test(`${method} ${path}`) && (path + body).includes(`.${user}`),
    })
  }
  // One kind gets a wrong definition, and another a second one.
  await admin.change(`${DEFINITIONS}/mariadb`, ({ spec }) =>
    Object.assign(spec.credentials, { accounts: [] }),
  )
  await admin.create(DEFINITIONS, {
    ...(await admin.get(`${DEFINITIONS}/redis`)),
    metadata: { name: 'second' },
  })

  const client = connect(addresses.HTTP)
  for (const [name, outcome, code] of [
    ...FAULTS.map(([user, , , ...expected]) => [`postgres-faulty.${user}`, ...expected]),
    ['mariadb-shop.app', 'unchanged', 1],
    ['redis-cache.default', 'unchanged', 1],
  ]) {
    for (const verb of ['mint', 'revoke'])
      expect
        .soft(await client[verb]({ namespace, name }), `${verb} ${name}`)
        .toMatchObject({ failure: { kind: 'status', outcome } })
    expect
      .soft(await bash('-c', `kubectl-mint ${name}`), `kubectl mint ${name}`)
      .toMatchObject({ code, stdout: '' })
  }
})

withBothServers('the client knows that a timeout before the write changed nothing', async (server) => {
  const { faults, serve } = await startCluster()
  faults.add({ when: ({ path }) => path.includes('/secrets'), fault: { silent: 'before' } })
  const { port } = await serve(server, { MINTONCE_KUBE_TIMEOUT_SECONDS: '1' })
  const { failure } = await connect(`http://127.0.0.1:${port}`).mint({
    namespace,
    name: 'postgres-orders.web',
  })
  expect(failure).toMatchObject({ kind: 'status', outcome: 'unchanged', retry: { advice: 'after' } })
})
