/** Envoy Gateway 1.9. It does not report a status. */

import { type Maybe, type Remark, remark } from '../core/finding.ts'
import { read } from '../core/shape.ts'
import type { DeclaredSecret, EngineOperator, Reference } from './engine.ts'

const SECRET = { name: String, namespace: String }
const POLICY = { basicAuth: { users: SECRET }, apiKeyAuth: { credentialRefs: [SECRET] } }
const FORMAT = 'htpasswd-sha1'
const KEY = '.htpasswd'

export const envoyGateway: EngineOperator = {
  groups: /^gateway\.envoyproxy\.io$/,
  kinds: ['SecurityPolicy'],

  references({ spec }) {
    const { basicAuth, apiKeyAuth } = read(POLICY, spec)
    const apiKeys = apiKeyAuth.credentialRefs.map((secret) => ({
      field: 'apiKeyAuth.credentialRefs',
      ...secret,
      takes: ['plaintext'],
    }))
    return [
      examinedBy(findUsersProblem, { field: 'basicAuth.users', ...basicAuth.users }),
      ...apiKeys.map((reference) => examinedBy(findOtherApiKey, reference)),
    ]
  },
}

const examinedBy = (
  findProblem: (account: DeclaredSecret) => Maybe<Remark>,
  reference: Reference,
): Reference => ({
  ...reference,
  examine: ({ account }) => [{ ...reference, problem: findProblem(account) }],
})

/**
 * Returns why `basicAuth.users` cannot use the Secret, which must hold an htpasswd file of {SHA} hashes. A template can
 * write that file too, with more users in it.
 */
function findUsersProblem({ format, key, isHtpasswd, isTemplated }: DeclaredSecret): Maybe<Remark> {
  if (format !== FORMAT)
    return remark(`takes only {SHA} hashes, and not the format ${format}`, `use the format ${FORMAT}`)
  const isFile = isHtpasswd || isTemplated
  if (isFile && key === KEY) return undefined
  return remark(
    `reads an htpasswd file from the key ${KEY}`,
    `give the Secret the annotation credentials.cozystack.io/htpasswd-key: ${KEY}`,
  )
}

function findOtherApiKey({ secret, key }: DeclaredSecret): Maybe<Remark> {
  const other = Object.keys(secret.data ?? {}).find((each) => each !== key)
  return (
    other &&
    remark(
      'treats every value in the Secret as an API key, even after revocation',
      `remove the key ${JSON.stringify(other)}, and name the user in the annotation credentials.cozystack.io/username`,
    )
  )
}
