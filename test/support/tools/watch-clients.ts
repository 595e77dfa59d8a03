import { join } from 'node:path'
import { fromCondaForge } from './conda.ts'
import { goTools } from './go.ts'

/** Real clients of a watch. */
export const watchClients = async () => ({
  k9s: join(await fromCondaForge('k9s=0.50.18'), 'k9s'),
  informer: join(await goTools('kubernetes', './informer'), 'informer'),
})
