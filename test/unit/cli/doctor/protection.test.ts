import { expect, test } from 'vitest'
import { complaints } from './cases.ts'
import { createCluster, OPERATOR } from './cluster.ts'

const POLICY = 'mintonce-risky-edits'

function createWithOperator() {
  const cluster = createCluster('apiserver')
  cluster.add(...OPERATOR)
  const findings = async () => (await complaints(cluster)).filter((line) => line.includes('admissionpolicy'))
  const addFormerPolicy = () =>
    cluster.add({
      ...cluster.find('ValidatingAdmissionPolicy', POLICY),
      metadata: { name: 'mintonce-protected' },
    })
  return { cluster, findings, addFormerPolicy }
}

test.each(['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'])(
  'reports a missing %s',
  async (kind) => {
    const { cluster, findings } = createWithOperator()
    expect(await findings()).toEqual([])
    cluster.remove(kind, POLICY)
    expect(await findings()).toEqual([
      expect.stringMatching(
        `^warning account-sets ${kind.toLowerCase()}/${POLICY}: is missing, .*risky-edits.yaml$`,
      ),
    ])
  },
)

test('reports the obsolete policy for the label "protected"', async () => {
  const { findings, addFormerPolicy } = createWithOperator()
  addFormerPolicy()
  expect(await findings()).toEqual([
    expect.stringMatching(
      /^warning account-sets \w+\/mintonce-protected: is left over .* => kubectl delete /,
    ),
  ])
})

test('does not advise deleting that policy while the current one only warns', async () => {
  const { cluster, findings, addFormerPolicy } = createWithOperator()
  addFormerPolicy()
  cluster.find('ValidatingAdmissionPolicyBinding', POLICY).spec.validationActions = ['Warn']
  expect(await findings()).toEqual([expect.stringContaining(`/${POLICY}: does not deny`)])
})
