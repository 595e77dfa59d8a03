/**
 * Describes how Traefik 3 reads account Secrets. `mintonce check` uses this to validate a Middleware, and the mint
 * service to warn about a Secret that Traefik would misread. Traefik does not report a status.
 */
import { remark } from '../core/finding.ts'
import { own } from '../core/json.ts'
import { read } from '../core/shape.ts'
import type { DeclaredSecret, EngineOperator, Reference } from './engine.ts'

const BASIC_AUTH = 'kubernetes.io/basic-auth'
const MIDDLEWARE = { basicAuth: { secret: String }, digestAuth: { secret: String } }
const USE_HTPASSWD = 'use the type Opaque and the annotation credentials.cozystack.io/htpasswd-key'

export const HASH_WOULD_LOG_IN = `Traefik takes the password in a ${BASIC_AUTH} Secret for plaintext, so the stored hash itself would log in`

export const traefik: EngineOperator = {
  groups: /^traefik\.(io|containo\.us)$/,
  kinds: ['Middleware'],

  warnings: (account, isWatched) => [
    account.secret.type === BASIC_AUTH &&
      ['bcrypt', 'apr1', 'sha512-crypt', 'htpasswd-sha1'].includes(account.format) &&
      !isWatched &&
      remark(HASH_WOULD_LOG_IN, `for a web server, ${USE_HTPASSWD}`),
    account.isHtpasswd &&
      hasOtherKeys(account) &&
      remark(`the Secret has keys other than ${account.key}, and Traefik accepts exactly one`),
  ],

  references({ spec }) {
    const { basicAuth, digestAuth } = read(MIDDLEWARE, spec)
    const basic = { field: 'basicAuth.secret', name: basicAuth.secret }
    return [
      { ...basic, examine: ({ account }) => [{ ...basic, ...basicAuthNeeds(account) }] },
      { field: 'digestAuth.secret', name: digestAuth.secret, takes: [], advice: 'use basicAuth' },
    ]
  },
}

/** Returns what `basicAuth` requires of the account. The Secret's type decides how Traefik reads it. */
function basicAuthNeeds(account: DeclaredSecret): Pick<Reference, 'takes' | 'advice' | 'problem'> {
  const { secret, isHtpasswd, key } = account
  if (secret.type === BASIC_AUTH)
    return {
      takes: ['plaintext'],
      advice: USE_HTPASSWD,
      problem: !own(secret.data, 'username') && remark('needs the key username in the Secret'),
    }
  if (!isHtpasswd) return { problem: remark('needs an htpasswd file', USE_HTPASSWD) }
  return {
    takes: ['bcrypt', 'apr1', 'htpasswd-sha1'],
    problem: hasOtherKeys(account) && remark('accepts exactly one key', `remove the keys other than ${key}`),
  }
}

const hasOtherKeys = ({ secret, key }: DeclaredSecret): boolean =>
  Object.keys(secret.data ?? {}).some((each) => each !== key)
