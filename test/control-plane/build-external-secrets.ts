import { join } from 'node:path'
import { goSource, goTools } from './go.ts'

export interface ExternalSecrets {
  /** The operator's program. */
  readonly operator: string
  /** A folder with the definitions of its resources. */
  readonly crds: string
}

/** External Secrets Operator and its definitions. */
export const buildExternalSecrets = async (): Promise<ExternalSecrets> => ({
  operator: join(await goTools('external-secrets'), 'external-secrets'),
  crds: await goSource('external-secrets', 'github.com/external-secrets/external-secrets', 'deploy/crds'),
})
