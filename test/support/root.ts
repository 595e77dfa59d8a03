import { join } from 'node:path'

/** The top folder of this checkout. */
export const ROOT = join(import.meta.dirname, '../..')
