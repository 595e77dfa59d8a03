/** Reads a JSON Web Token without verifying it. jose can too, but loading it would slow the start of the plugins. */
import { parseJson } from './json.ts'
import { decodeData } from './text.ts'

/** Returns the claims of a JSON Web Token, or undefined for any other token. */
export const readClaims = (token: string): unknown =>
  parseJson(decodeData(token.split('.')[1]?.replaceAll('-', '+').replaceAll('_', '/')) ?? '')
