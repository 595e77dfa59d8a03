/** The start of the range of user IDs that OpenShift might give to a namespace. */
export const ASSIGNED_USER = 1_000_680_000

const head = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'restricted-v2' } }

/** Imitates OpenShift's SCC restricted-v2 in the namespace `mintonce`. */
export const REFUSES_FIXED_USERS = [
  {
    ...head,
    kind: 'ValidatingAdmissionPolicy',
    spec: {
      matchConstraints: {
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'mintonce' } },
        resourceRules: [
          { apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] },
        ],
      },
      validations: [
        'object.spec.?securityContext.?runAsUser.orValue(ID) == ID',
        'object.spec.?securityContext.?fsGroup.orValue(ID) == ID',
        'object.spec.containers.all(each, each.?securityContext.?runAsUser.orValue(ID) == ID)',
      ].map((expression) => ({
        expression: expression.replaceAll('ID', `${ASSIGNED_USER}`),
        message: 'the user or fsGroup is outside the range of the namespace',
      })),
    },
  },
  {
    ...head,
    kind: 'ValidatingAdmissionPolicyBinding',
    spec: { policyName: 'restricted-v2', validationActions: ['Deny'] },
  },
]
