import { GROUP } from './aggregated.ts'
import type { ControlPlane } from './start.ts'

const RBAC = 'rbac.authorization.k8s.io'

/** Lets this user or ServiceAccount bring the releases of Postgres applications in a namespace in step. */
export async function letSync(
  { apply }: Pick<ControlPlane, 'apply'>,
  namespace: string,
  subject: { readonly kind: 'User' | 'ServiceAccount'; readonly name: string },
): Promise<void> {
  const metadata = { name: 'seeds', namespace }
  const rules = [
    { apiGroups: [GROUP, 'core.cozystack.io'], resources: ['helmreleases/sync'], verbs: ['create'] },
    { apiGroups: ['apps.cozystack.io'], resources: ['postgreses'], verbs: ['update'] },
  ]
  const roleRef = { apiGroup: RBAC, kind: 'Role', name: metadata.name }
  const subjects = [subject.kind === 'User' ? subject : { ...subject, namespace }]
  await apply([
    { apiVersion: `${RBAC}/v1`, kind: 'Role', metadata, rules },
    { apiVersion: `${RBAC}/v1`, kind: 'RoleBinding', metadata, roleRef, subjects },
  ])
}
