/**
 * The output formats of the plugins. To add one, add an entry to FORMATS. Flags, help and completion are derived from
 * it.
 */
import type { Issued } from '../../src/client/client.ts'
import { fillTemplate, PLACEHOLDER } from '../../src/core/template.ts'
import { shellQuote, visible } from '../../src/core/text.ts'

interface Format {
  readonly about?: string
  /** Whether the format can also be used when revoking or in a dry run. */
  readonly worksWithoutPassword?: true
  /** A flag that only this format takes. Its value is the `option` of `check` and `render`. */
  readonly flag?: { readonly name: string; readonly value: string; readonly help: string }
  /** Returns a usage error. It runs before minting, because a failure in `render` would lose the password. */
  readonly check?: (option: string | undefined) => string | undefined
  readonly render: (issued: Issued, option: string | undefined) => string
}

export const FORMATS: Readonly<Record<string, Format>> = {
  json: {
    about: 'API response',
    worksWithoutPassword: true,
    render: (issued) => JSON.stringify(issued, undefined, 4),
  },
  env: {
    about: 'shell variables',
    flag: { name: 'prefix', value: 'NAME', help: 'prefix of the variable names (default: DB_)' },
    check: (prefix) =>
      prefix === undefined || /^[A-Za-z_]\w*$/.test(prefix)
        ? undefined
        : `--prefix ${JSON.stringify(prefix)} is not a valid start of a variable name`,
    render: ({ status: { username, password = '', slot, id = '' } }, prefix = 'DB_') =>
      Object.entries({ USERNAME: username, PASSWORD: password, ...(slot && { PASSWORD_ID: id }) })
        .map(([name, value]) => `${prefix}${name}=${shellQuote(value)}`)
        .join('\n'),
  },
  password: { render: ({ status }) => status.password ?? '' },
  uri: {
    flag: {
      name: 'template',
      value: 'TEXT',
      help: 'URI with {username} and {password} (default: the address)',
    },
    check: checkTemplate,
    render: ({ status }, template = '') => fillTemplate(template, status),
  },
}

/** The output without `-o`. */
export function renderText(issued: Issued, verb: string, name: string, dryRun: boolean): string {
  const { username, password = '', issuedAt, expiresAt, person = '' } = issued.status
  const suffix = dryRun ? ' (server dry run)' : ''
  if (verb === 'revoke' && issued.status.unchanged)
    return `credential/${name} unchanged: ${visible(person)} has no password in this team${suffix}`
  if (dryRun) return `credential/${name} ${verb === 'mint' ? 'minted' : 'revoked'}${suffix}`
  if (verb === 'revoke') return `credential/${name} revoked at ${visible(issuedAt)}`
  const expiryLine = expiresAt ? `\nexpiresAt: ${visible(expiresAt)}` : ''
  return `username: ${visible(username)}\npassword: ${visible(password)}\nissuedAt: ${visible(issuedAt)}${expiryLine}`
}

/** The advice on when a change takes effect, which is printed to standard error. */
export const WHAT_NEXT = {
  mint: 'The password is shown only once. It replaces the previous password as soon as the engine applies the change.',
  revoke: 'The password stops working once the engine applies the change.',
}

function checkTemplate(template: string | undefined): string | undefined {
  if (template === undefined) return undefined
  const known = '{username} and {password}'
  const stray = template.match(/\{[^{}]*\}|[{}]/g)?.find((piece) => !piece.match(PLACEHOLDER))
  if (stray === '{' || stray === '}') {
    return `--template: unmatched brace: ${known} are the only placeholders; write %7B and %7D for braces`
  }
  if (stray) return `--template: unknown placeholder ${stray}: ${known} are the only ones`
  return template.includes('{password}')
    ? undefined
    : '--template: it has no {password}, so the password would be lost'
}
