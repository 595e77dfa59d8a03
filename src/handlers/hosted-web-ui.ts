import type { Log } from '../core/deps.ts'
import type { Api } from './web-ui.ts'

/** Adds the page for use behind a login proxy. A server with the page off loads none of it. */
export async function withPageIfOn(
  api: Api,
  { hasPage, group }: { readonly hasPage: boolean; readonly group: string },
  log: Log,
): Promise<Api> {
  if (!hasPage) return api
  const { withPage } = await import('./web-ui.ts')
  return withPage(api, { group, caller: { from: 'proxy' } }, log)
}
