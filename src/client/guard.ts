import type { Credential, Preconditions } from './client.ts'

/**
 * The preconditions with which a write succeeds only if the Credential has not changed. Cozystack's own API, whose
 * Credentials have no conditions, rejects `uid`.
 */
export const ifUnchanged = ({ metadata: { resourceVersion, uid }, status }: Credential): Preconditions => ({
  resourceVersion,
  ...(status.conditions && { uid }),
})
