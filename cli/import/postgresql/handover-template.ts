/** The text of `handover.sql`. In a bundle, `dev/bundles.ts` puts it in this file's place. */
import { readFileSync } from 'node:fs'

export const HANDOVER_TEMPLATE = readFileSync(new URL('handover.sql', import.meta.url), 'utf8')
