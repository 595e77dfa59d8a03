/** Whether `check` reports a username that two AccountSets have on one server. */
import { expect, test } from 'vitest'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import { checkObjects } from '../../../support/processes/check.ts'

interface Fields {
  readonly name?: string
  readonly namespace?: string | undefined
  readonly server?: object
  readonly account?: object
}

const toSet = (name: string, { server, account, ...metadata }: Fields) => ({
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { name, namespace: 'db', ...metadata },
  spec: {
    server: { engine: 'postgresql', adminSecret: 'admin', host: 'pg', database: name, ...server },
    accounts: [{ name: 'web', access: 'read', ...account }],
  },
})

const withHost = (host: string | undefined, more = {}) => ({ server: { host, ...more } })
const EXTERNAL = 'pg.example.org'

// biome-ignore format: one row on each line
test.for<[string, 'problem' | 'warning' | 'nothing', Fields, Fields]>([
  ['the same Service', 'problem', {}, {}],
  ['the Service from another namespace', 'problem', {}, { namespace: 'blog', ...withHost('pg.db.svc.cluster.local', { port: 5432 }) }],
  ['the address in one admin Secret', 'problem', withHost(undefined), withHost(undefined)],
  ['an external server from two clusters', 'problem', withHost(EXTERNAL), { name: 'shop', ...withHost(EXTERNAL, { clusterName: 'green' }) }],
  ['one of two users', 'problem', { account: { users: 2 } }, { account: { name: 'jobs', username: 'web-b' } }],
  ['manifests without a namespace', 'warning', { namespace: undefined }, { namespace: undefined }],
  ['another username', 'nothing', {}, { account: { username: 'blog_web' } }],
  ['a Service in each namespace', 'nothing', {}, { namespace: 'blog' }],
  ['a Service in each cluster', 'nothing', {}, withHost('pg', { clusterName: 'green' })],
  ['another port', 'nothing', {}, withHost('pg', { port: 5433 })],
  ['another admin Secret', 'nothing', withHost(undefined), withHost(undefined, { adminSecret: 'other' })],
  ['a placeholder', 'nothing', withHost('$HOST'), withHost('$HOST')],
  ['two versions of one AccountSet', 'nothing', {}, { name: 'shop' }],
  ['a user that moves with adopt', 'nothing', {}, { account: { adopt: true } }],
])('%s is reported as: %s', async ([, expected, first, second]) => {
  const { code, stdout, stderr } = await checkObjects([toSet('shop', first), toSet('blog', second)])
  const isIn = (text: string) => text.includes('has on the same server')
  expect([code, isIn(stderr), isIn(stdout)]).toEqual([
    expected === 'problem' ? 1 : 0,
    expected === 'problem',
    expected === 'warning',
  ])
})
