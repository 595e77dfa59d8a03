import type { Log } from '../core/deps.ts'
import type { Api } from './web-ui.ts'

/** Adds the web UI for use behind an authenticating proxy. If the web UI is disabled, none of its code is loaded. */
export async function withWebUiIfOn(
  api: Api,
  { hasWebUi, group }: { readonly hasWebUi: boolean; readonly group: string },
  log: Log,
): Promise<Api> {
  if (!hasWebUi) return api
  const { withWebUi } = await import('./web-ui.ts')
  return withWebUi(api, { group, caller: { from: 'proxy' } }, log)
}
