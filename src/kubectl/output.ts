import type { Issued } from '../client/client.ts'
import { visible } from '../core/visible.ts'
import type { Issue } from './command-line.ts'
import type { Verb } from './flags.ts'
import { fillTemplate } from './template.ts'

/** Formats everything that goes to standard output. */
export function render(issued: Issued, verb: Verb, { output, dryRun, name }: Issue): string {
  const { username, password = '', issuedAt } = issued.status
  switch (output.as) {
    case 'json':
      return `${JSON.stringify(issued, undefined, 4)}\n`
    case 'password':
      return `${password}\n`
    case 'uri':
      return `${fillTemplate(output.template, { username, password })}\n`
    case 'env':
      return `${output.prefix}USERNAME=${quoted(username)}\n${output.prefix}PASSWORD=${quoted(password)}\n`
    case 'text':
      if (dryRun) return `credential/${name} ${PAST[verb]} (server dry run)\n`
      if (verb === 'revoke') return `credential/${name} revoked at ${visible(issuedAt)}\n`
      return `username: ${visible(username)}\npassword: ${visible(password)}\nissuedAt: ${visible(issuedAt)}\n`
  }
}

const PAST = { mint: 'minted', revoke: 'revoked' } as const

/** Quotes any text as one word for a POSIX shell. */
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** A note for standard error. */
export const afterwards = (verb: Verb): string =>
  verb === 'mint'
    ? 'Shown this once. It works once the database operator has applied the change; until then the old one does.'
    : 'Logins stop once the database operator has applied the change; open sessions stay open.'

export const ON_A_TERMINAL =
  'warning: the password stays in the scroll-back of your terminal: clear it, or pipe with -o password'
