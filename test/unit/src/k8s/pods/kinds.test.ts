import { expect, test } from 'vitest'
import {
  findTemplate,
  toWorkloadPatch,
  WORKLOAD_KINDS,
  type WorkloadKind,
} from '../../../../../src/k8s/pods/kinds.ts'
import { readObjects } from '../../../../support/pages/page.ts'

type Rule = Record<'apiGroups' | 'resources' | 'verbs' | 'operations', string[]>

const roles = await readObjects('deploy/logins/rbac.yaml')
const policies = await readObjects('deploy/logins/admission-policy.yaml')

const rulesFor = ({ apiVersion, plural }: WorkloadKind, rules: readonly Rule[]) =>
  rules.filter(
    ({ apiGroups, resources }) =>
      apiGroups.includes(apiVersion.split('/').at(-2) ?? '') && resources.includes(plural),
  )

test.each(WORKLOAD_KINDS)(
  'the Login controller has exactly the permissions that it needs for $kind',
  (workload) => {
    const role = roles.find(
      ({ kind, metadata }) => kind === 'ClusterRole' && metadata.name === 'mintonce:logins:applications',
    )
    const granted = rulesFor(workload, role.rules).flatMap(({ verbs }) => verbs)
    const needed = [
      ...(workload.logins ? ['list', 'watch'] : []),
      ...(workload.logins?.restart ? ['patch'] : []),
    ]
    expect(granted.toSorted()).toEqual(needed.toSorted())
  },
)

test.each(WORKLOAD_KINDS.filter(({ logins }) => logins?.restart))(
  'an admission policy restricts the restarts of $kind',
  (workload) => {
    const enforced = policies
      .filter(({ spec }) => spec.validationActions?.includes('Deny'))
      .map(({ spec }) => spec.policyName)
    const rules = policies
      .filter(
        ({ kind, metadata }) => kind === 'ValidatingAdmissionPolicy' && enforced.includes(metadata.name),
      )
      .flatMap(({ spec }) => spec.matchConstraints.resourceRules)
    expect(rulesFor(workload, rules).flatMap(({ operations }) => operations)).toContain('UPDATE')
  },
)

const template = { spec: { containers: [] } }

test.each([
  ['Pod', template],
  ['Deployment', { spec: { template } }],
  ['CronJob', { spec: { jobTemplate: { spec: { template } } } }],
])('reads and patches the pod template of a %s', (kind, workload) => {
  expect(findTemplate(kind, workload)).toBe(template)
  expect(toWorkloadPatch(kind, template)).toEqual(workload)
})
