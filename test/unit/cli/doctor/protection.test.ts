import { expect, test } from 'vitest'
import { PROTECTED_LABEL } from '../../../../src/core/labels.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import { complaints } from './cases.ts'
import { createCluster, OPERATOR } from './cluster.ts'

test.each(['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'])(
  'reports a missing %s only if an AccountSet is labeled as protected',
  async (kind) => {
    const cluster = createCluster('apiserver')
    cluster.add(...OPERATOR, {
      apiVersion: ACCOUNT_SET_API_VERSION,
      kind: 'AccountSet',
      metadata: { name: 'reports', namespace: 'db', labels: { [PROTECTED_LABEL]: 'true' } },
      spec: { server: { engine: 'postgresql', adminSecret: 'admin' } },
    })
    const findings = async () => (await complaints(cluster)).filter((line) => line.includes('protected'))
    expect(await findings()).toEqual([])

    cluster.remove(kind, 'mintonce-protected')
    expect(await findings()).toEqual([
      expect.stringMatching(
        `^warning account-sets ${kind.toLowerCase()}/mintonce-protected: is missing, .*risky-edits.yaml$`,
      ),
    ])

    cluster.find('AccountSet', 'reports').metadata.labels = {}
    expect(await findings()).toEqual([])
  },
)
