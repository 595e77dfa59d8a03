/** An admission policy that rejects changes to the pod templates of Deployments, in namespaces with this label. */
export const FREEZE_LABEL = 'example.org/change-freeze'

const apiVersion = 'admissionregistration.k8s.io/v1'
const metadata = { name: 'change-freeze' }
const rule = { apiGroups: ['apps'], apiVersions: ['v1'], operations: ['UPDATE'], resources: ['deployments'] }

export const CHANGE_FREEZE = [
  {
    apiVersion,
    kind: 'ValidatingAdmissionPolicy',
    metadata,
    spec: {
      matchConstraints: {
        resourceRules: [rule],
        namespaceSelector: { matchLabels: { [FREEZE_LABEL]: 'true' } },
      },
      validations: [
        { expression: 'object.spec.template == oldObject.spec.template', message: 'changes are frozen' },
      ],
    },
  },
  {
    apiVersion,
    kind: 'ValidatingAdmissionPolicyBinding',
    metadata,
    spec: { policyName: metadata.name, validationActions: ['Deny'] },
  },
]
