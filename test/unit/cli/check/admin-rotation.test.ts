import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { checkAccountSet } from '../../../../cli/check/account-set.ts'
import { readAccountSet } from '../../../../cli/check/account-set-manifest.ts'
import { toEntry } from '../../../../cli/check/entry.ts'
import { indexInput } from '../../../../cli/check/input.ts'
import { ROTATION_STARTED_AT } from '../../../../controllers/databases/admin-secret/rotation.ts'
import { toSentence } from '../../../../src/core/finding.ts'
import type { Json } from '../../../../src/core/json.ts'

const metadata = { name: 'admin', namespace: 'db' }
const SECRET = { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: 'x' } }
const EXTERNAL_SECRET = { apiVersion: 'external-secrets.io/v1', kind: 'ExternalSecret', metadata, spec: {} }
const FAILED = { lastScheduleTime: '2030-01-08T09:17:00Z', lastSuccessfulTime: '2030-01-01T09:17:05Z' }

function cronJob(args = 'orders', status = {}): Json {
  const shipped = parse(readFileSync('deploy/rotate-admin/cronjob.yaml', 'utf8').replace('ACCOUNTSET', args))
  return { ...shipped, metadata: { name: 'weekly', namespace: 'db' }, status }
}

function warningsFor(objects: readonly Json[], server = {}): string {
  const set = {
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'AccountSet',
    metadata: { name: 'orders', namespace: 'db' },
    spec: { server: { engine: 'postgresql', host: 'pg', adminSecret: 'admin', ...server } },
  }
  const input = indexInput(
    [set, ...objects].map((each) => toEntry(each)),
    { isLive: false, hasWorkloads: true },
  )
  const { problems, warnings } = checkAccountSet(readAccountSet(set), input)
  return [...problems, ...warnings].map(toSentence).join('\n')
}

test.each([
  ['a token', [cronJob()], { adminAuth: 'token' }, 'because adminAuth is token'],
  ['a manifest with the password', [cronJob('-n, db, orders'), SECRET], {}, 'would restore the old password'],
  [
    'another writer',
    [cronJob('--namespace=db, orders'), EXTERNAL_SECRET],
    {},
    'ExternalSecret "admin" writes',
  ],
  ['a failed run', [cronJob('orders', FAILED)], {}, 'the last run of CronJob "weekly"'],
  [
    'a failed run that selects a cluster',
    [cronJob('--kubeconfig, /etc/kubeconfig, --context=production, orders', FAILED)],
    {},
    'the last run of CronJob "weekly"',
  ],
  [
    'an unfinished rotation',
    [{ ...SECRET, metadata: { ...metadata, annotations: { [ROTATION_STARTED_AT]: 'noon' } } }],
    {},
    'run mintonce rotate-admin orders -n db',
  ],
])('warns of %s', (_, objects, server, words) => {
  expect(warningsFor(objects, server)).toContain(words)
})

test.each([
  ['a CronJob that has not run yet', [cronJob()]],
  ['a run in progress', [cronJob('orders', { ...FAILED, active: [{ name: 'job' }] })]],
  ['a successful run', [cronJob('orders', { ...FAILED, lastSuccessfulTime: '2030-01-08T09:17:05Z' })]],
  ['the CronJob of another AccountSet', [cronJob('billing'), SECRET]],
  ['a Secret that no CronJob rotates', [SECRET]],
])('does not warn of %s', (_, objects) => {
  expect(warningsFor(objects)).toBe('')
})
