/** Certificates with a chosen validity, which `openssl x509` cannot set before OpenSSL 3.4. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { KeyPair } from '../certificates.ts'
import { succeed } from '../processes/command.ts'
import { HOST } from './server.ts'

export const DAY_MS = 24 * 3_600_000

export interface DatedCertificate extends KeyPair {
  readonly pem: string
}

interface Request {
  /** The start and the end of its validity, in days from now. */
  readonly days: readonly [from: number, to: number]
  /** Makes it a CA. Otherwise it is a server's certificate for `HOST` and `db.example.org`. */
  readonly caName?: string
  /** Replaces those names with this Common Name alone. */
  readonly commonName?: string
  /** Replaces only the subject alternative names, as in `DNS:localhost`. */
  readonly altNames?: string
  /** Without one, it is self-signed. */
  readonly signer?: KeyPair
  /** An earlier certificate whose key it keeps. */
  readonly renews?: KeyPair
}

const configOf = (isCa: boolean, altNames: string): string => `[req]
distinguished_name = none
[none]
[ca]
default_ca = own
[own]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
policy = names
x509_extensions = added
[names]
commonName = supplied
[added]
subjectKeyIdentifier = hash
${isCa ? 'basicConstraints = critical,CA:TRUE' : altNames && `subjectAltName = ${altNames}`}
`

const toOpensslTime = (days: number): string =>
  new Date(Date.now() + days * DAY_MS).toISOString().replace(/^\d\d|[-:T]|\.\d+/g, '')

const newKey = () =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' })

/** Writes the files to a new folder in `parent`. */
export async function issueDated(
  parent: string,
  {
    days,
    caName,
    commonName,
    altNames = commonName ? '' : `IP:${HOST},DNS:db.example.org`,
    signer,
    renews,
  }: Request,
): Promise<DatedCertificate> {
  const cwd = await mkdtemp(join(parent, 'dated-'))
  const files = {
    config: configOf(caName !== undefined, altNames),
    index: '',
    serial: `01${randomBytes(16).toString('hex')}\n`,
    key: renews ? await readFile(renews.keyFile) : newKey(),
  }
  for (const [name, content] of Object.entries(files)) await writeFile(join(cwd, name), content)

  const openssl = (command: string, ...args: readonly string[]) =>
    succeed('openssl', [command, '-config', 'config', ...args], { cwd })
  await openssl(
    'req',
    '-new',
    '-subj',
    `/CN=${caName ?? commonName ?? HOST}`,
    '-key',
    'key',
    '-out',
    'request',
  )
  const signing = signer
    ? ['-cert', signer.certFile, '-keyfile', signer.keyFile]
    : ['-selfsign', '-keyfile', 'key']
  const validity = ['-startdate', toOpensslTime(days[0]), '-enddate', toOpensslTime(days[1])]
  await openssl('ca', '-batch', '-notext', '-in', 'request', '-out', 'cert', ...signing, ...validity)
  const certFile = join(cwd, 'cert')
  return { certFile, keyFile: join(cwd, 'key'), pem: await readFile(certFile, 'utf8') }
}
