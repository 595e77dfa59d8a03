/** Implements `Get` on Node. The mint service uses it to fetch the signing keys of an OIDC issuer. */
import type { Get } from '../core/get.ts'
import { USER_AGENT } from '../version.ts'
import { createHttpsClient } from './node-https.ts'
import { openAnswer } from './node-send.ts'

/** Fetches from a token issuer. Trusts the given CA (PEM), or else the public CAs. */
export function createIssuerGet(certificateAuthority: string | undefined): Get {
  const client = createHttpsClient(
    undefined,
    certificateAuthority === undefined ? {} : { ca: certificateAuthority },
  )
  return async (url, options) => {
    const headers = { accept: 'application/json', 'user-agent': USER_AGENT }
    const answer = await openAnswer(client, { method: 'GET', path: url, headers, ...options }, {})
    if (answer.status === 200) return answer.read()
    answer.drop()
    return { status: answer.status, bytes: undefined }
  }
}
