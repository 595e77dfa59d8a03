import type { Failure } from '../core/failure.ts'
import type { Result } from '../core/result.ts'
import type { ConvertServices } from './convertible.ts'

type SecretCalls = ConvertServices['kube']

/**
 * Wraps the Secret calls. `always` returns a failure if every read, or every write, was forbidden. That
 * points to our RBAC or a platform policy, not to one tenant.
 */
export function watchRefusals<Calls extends SecretCalls>(
  kube: Calls,
): { readonly kube: Calls; readonly always: () => Failure | undefined } {
  const reads = counter()
  const writes = counter()
  const watched: SecretCalls = {
    getSecret: async (...given) => reads.see(await kube.getSecret(...given)),
    createSecret: async (...given) => writes.see(await kube.createSecret(...given)),
    updateSecret: async (...given) => writes.see(await kube.updateSecret(...given)),
  }
  return { kube: { ...kube, ...watched }, always: () => reads.always() ?? writes.always() }
}

function counter() {
  let refused: Failure | undefined
  let wentThrough = false
  return {
    see: <T>(result: Result<T>): Result<T> => {
      if (!result.ok && result.failure.reason === 'kube_forbidden') refused = result.failure
      else wentThrough = true
      return result
    },
    always: () => (wentThrough ? undefined : refused),
  }
}
