/** The least that `kubectl-mint --server` can do: `URL PATH TOKEN_FILE [CA_FILE]`. It sends one request, and checks nothing. */
import { readFileSync } from 'node:fs'
import { createBareClient } from './bare-client.ts'

const [url = '', path = '', tokenFile = '', caFile] = process.argv.slice(2)
const token = readFileSync(tokenFile, 'utf8').trim()
const send = createBareClient({ url, token, ...(caFile && { ca: readFileSync(caFile, 'utf8') }) })
const body = { apiVersion: 'core.cozystack.io/v1alpha1', kind: 'CredentialRequest', spec: {} }
process.stdout.write(`${(await send('POST', path, body)).status.password}\n`)
