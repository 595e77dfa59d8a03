import type { Api } from '../../../handlers/web-ui.ts'
import type { PlatformServices } from '../../services.ts'

/**
 * Serves the admission webhooks next to the API, for a worker or a Knative Service, which have only one port. Without a
 * token, the routes do not exist and none of their code is loaded.
 */
export async function withAdmissionIfOn(
  api: Api,
  { admissionTokens }: { readonly admissionTokens: readonly string[] },
  services: PlatformServices,
): Promise<Api> {
  if (admissionTokens.length === 0) return api
  const { createAdmissionApp, requireToken } = await import('./admission-app.ts')
  const admission = createAdmissionApp(services, requireToken(services, admissionTokens))
  return {
    fetch(request, bindings) {
      const app = new URL(request.url).pathname.startsWith('/admission/') ? admission : api
      return app.fetch(request, bindings)
    },
  }
}
