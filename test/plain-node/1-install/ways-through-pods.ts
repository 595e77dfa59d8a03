/** The ways to a password that need a node. test/control-plane/access-ways.test.ts has the others. */
import { expect, onTestFinished, test } from 'vitest'
import type { Report } from '../../../cli/access/report.ts'
import { apply, kubectl, retry } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { succeed } from '../../support/processes/command.ts'
import { binding, role } from '../../support/samples/access.ts'

const PRINT = 'echo "$DATABASE_URL"'
const LABELS = { app: 'other' }

/** A pod that prints the Login's URI. It could send it anywhere, so the tests read its log as the administrator. */
const PRINTING = {
  terminationGracePeriodSeconds: 0,
  containers: [
    {
      name: 'other',
      image: IMAGES.plainPostgres18,
      command: ['sh', '-c', `${PRINT}; sleep 600`],
      env: [{ name: 'DATABASE_URL', valueFrom: { secretKeyRef: { name: 'orders', key: 'uri' } } }],
    },
  ],
}

/** Gives a user only these rules in `shop`, and returns the flags with which kubectl acts as them. */
async function hire(name: string, ...rules: readonly object[]): Promise<string> {
  const own = role('shop', name, rules)
  await apply([own, binding('shop', name, own, { kind: 'User', name })])
  onTestFinished(async () => void (await kubectl(`-n shop delete role/${name} rolebinding/${name}`)))
  return `-n shop --as=${name}`
}

const readPrinted = () =>
  retry(async () => {
    const printed = await kubectl('-n shop logs -l app=other')
    expect(printed).not.toBe('')
    return printed
  })

/** Expects the quick start's example to be running. `psql` returns the name of the user that has logged in. */
export function testWaysThroughPods(psql: (uri: string) => Promise<string>): void {
  async function expectNamed(name: string, way: string, uri: string): Promise<void> {
    // Without its TLS options, because only the application's pods mount the CA.
    expect(await psql(uri.trim().replace(/\?.*/, ''))).toMatch(/^web-[ab]$/)
    const { grants, notes }: Report = JSON.parse(await succeed('mintonce', ['access', '-A', '-o', 'json']))
    expect(grants.filter(({ subject }) => subject.name === name)).toEqual([])
    expect(notes.at(-1)).toContain(way)
  }

  const removeAtEnd = () =>
    onTestFinished(
      async () => void (await kubectl('-n shop delete deployments,pods -l app=other --cascade=foreground')),
    )

  test('pods/exec', async () => {
    const as = await hire(
      'executor',
      { apiGroups: [''], resources: ['pods'], verbs: ['get', 'list'] },
      { apiGroups: [''], resources: ['pods/exec'], verbs: ['create'] },
    )
    const uri = await retry(async () => {
      const [pod] = (await kubectl(`${as} get pods -l app=orders -o name`)).split('\n')
      return kubectl(`${as} exec ${pod} -- sh -c`, PRINT)
    })
    await expectNamed('executor', 'pods/exec', uri)
  })

  test('the creation of a pod', async () => {
    const as = await hire('creator', { apiGroups: [''], resources: ['pods'], verbs: ['create'] })
    removeAtEnd()
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'other', labels: LABELS }, spec: PRINTING }
    await retry(() => succeed('kubectl', `${as} create -f -`.split(' '), { stdin: JSON.stringify(pod) }))
    await expectNamed('creator', 'create a pod', await readPrinted())
  })

  test('a change of a workload that had no password', async () => {
    const as = await hire('changer', {
      apiGroups: ['apps'],
      resources: ['deployments'],
      resourceNames: ['other'],
      verbs: ['get', 'patch'],
    })
    removeAtEnd()
    await kubectl(`-n shop create deployment other --image=${IMAGES.plainPostgres18} --replicas=0`)
    const change = JSON.stringify({ spec: { replicas: 1, template: { spec: PRINTING } } })
    await retry(() => kubectl(`${as} patch deployment other --type=merge -p`, change))
    await expectNamed('changer', 'change a workload', await readPrinted())
  })
}
