import { expect, test } from 'vitest'
import { readText } from '../../../support/pages/page.ts'
import { check } from '../../../support/processes/check.ts'

const KAFKA = await readText('examples/any-cluster/rotating/kafka.yaml')
const APPLICATION = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {template: {spec: {containers: [{envFrom: [{secretRef: {name: web-logs}}]}]}}}}`
const OPENSEARCH = `${await readText('examples/any-cluster/rotating/opensearch.yaml')}---\n${APPLICATION}`
const SETTLE = /^ {2}settleSeconds: .*$/m

async function warningsAbout(...files: readonly string[]): Promise<readonly string[]> {
  const { code, stdout, stderr } = await check(files)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).toMatch(/Login "\S+": ok: /)
  return stdout.match(/(?<=warning: ).*/g) ?? []
}

test.each([
  ['Kafka', KAFKA],
  ['OpenSearch', OPENSEARCH],
])('the rotating example for %s passes without a warning', async (_, example) => {
  expect(await warningsAbout(example)).toEqual([])
})

test.each([
  ['a KafkaUser', KAFKA, /KafkaUser "billing-a", because Strimzi .*: set spec.settleSeconds to 150 or more$/],
  [
    'a mounted file',
    OPENSEARCH,
    /volume users of Pod "logs", because the kubelet .*: set spec.settleSeconds to 150 or more$/,
  ],
])('the default settleSeconds is too short for %s', async (_, example, warning) => {
  expect(await warningsAbout(example.replace(SETTLE, ''))).toEqual([expect.stringMatching(warning)])
})

test('a short settleSeconds is accepted, because Strimzi can be set to read more often', async () => {
  expect(await warningsAbout(KAFKA.replace(SETTLE, '  settleSeconds: 20'))).toEqual([])
})

test("a pod that mounts an account's password is a client, so the Login need not wait for it", async () => {
  const withoutStrimzi = KAFKA.replace(SETTLE, '')
    .split('---\n')
    .filter((text) => !text.includes('kind: KafkaUser'))
  const volumes = [{ name: 'kafka', secret: { secretName: 'events.billing-a.account' } }]
  const pod = JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'client' },
    spec: { volumes },
  })
  expect((await warningsAbout(...withoutStrimzi, pod)).join()).not.toContain('settleSeconds')
})

test("a Login's Secret must not have the name of a KafkaUser", async () => {
  expect(await warningsAbout(KAFKA.replace('name: billing-kafka', 'name: billing-b'))).toEqual([
    'Strimzi overwrites Secret "billing-b", because a KafkaUser has that name: choose another spec.secret.name',
  ])
})
