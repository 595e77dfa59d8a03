import { exampleMintService, exampleTenant } from '../../../cli/sandbox/example.ts'
import { stockDefinitions, tenantAccess } from './cozystack.ts'
import { applyForeignCrds } from './crds.ts'
import type { ControlPlane } from './start.ts'

/** Of the function itself, which is not installed yet. */
const [, , FUNCTION] = exampleMintService.username.split(':')

/**
 * A platform before anything of ours: Knative's and cert-manager's resources, the example tenant with its applications
 * and the people in it, and definitions without `spec.credentials`, which the API server would drop. Throws what went wrong.
 */
export async function applyPlatform(plane: Pick<ControlPlane, 'apply' | 'kubectl'>): Promise<void> {
  await applyForeignCrds(plane)
  const tenant = exampleTenant().filter(isOfTenant).map(withoutStatus)
  await plane.apply([...tenant, ...tenantAccess(), ...stockDefinitions()])
}

function isOfTenant(object: object): boolean {
  const { kind, metadata } = object as Named
  if (kind === 'ApplicationDefinition') return false
  return !(metadata.namespace === FUNCTION || (kind === 'Namespace' && metadata.name === FUNCTION))
}

/** A status is for Flux to write. */
function withoutStatus(object: object): object {
  const { status: _, ...rest } = object as Named
  return rest
}

interface Named {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
  readonly status?: object
}
