/** The released version, as in package.json. Importing that file would add 3 KiB to each bundle. */
export const VERSION = '0.9.0'
