/** Envoy Gateway 1.9. It does not report a status. */

import { read } from '../core/shape.ts'
import type { DeclaredSecret, EngineOperator, Reference, Sentence } from './engine.ts'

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

const examinedBy = (findProblem: (account: DeclaredSecret) => Sentence, reference: Reference): Reference => ({
  ...reference,
  examine: ({ account }) => [{ ...reference, problem: findProblem(account) }],
})

/**
 * Returns why `basicAuth.users` cannot use the Secret, which must hold an htpasswd file of {SHA} hashes. A template can
 * write that file too, with more users in it.
 */
function findUsersProblem({ format, key, isHtpasswd, isTemplated }: DeclaredSecret): Sentence {
  if (format !== FORMAT)
    return `takes only {SHA} hashes, and not the format ${format}: use the format ${FORMAT}`
  const isFile = isHtpasswd || isTemplated
  if (isFile && key === KEY) return undefined
  return `reads an htpasswd file from the key ${KEY}: give the Secret the annotation credentials.cozystack.io/htpasswd-key: ${KEY}`
}

function findOtherApiKey({ secret, key }: DeclaredSecret): Sentence {
  const other = Object.keys(secret.data ?? {}).find((each) => each !== key)
  return (
    other &&
    `treats every value in the Secret as an API key, even after revocation: remove the key ${JSON.stringify(other)}, and name the user in the annotation credentials.cozystack.io/username`
  )
}
