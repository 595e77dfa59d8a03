/**
 * Provides TLS for `server.ts`: loads the serving certificate, and verifies client certificates. Both can change
 * without a restart, but this file has no timer: `front-proxy.ts` and `admission.ts` call `refresh`. An *authority* is
 * a bundle of CA certificates in PEM.
 */
import { constants, createPrivateKey, X509Certificate } from 'node:crypto'
import { createServer, type Server, type ServerOptions } from 'node:https'
import type { Socket } from 'node:net'
import { createSecureContext, TLSSocket } from 'node:tls'
import type { ClientCertificate } from '../auth/authenticator.ts'
import type { Log } from '../core/deps.ts'
import { certificatesAmong } from '../core/pem.ts'
import { cutBytes } from '../core/text.ts'
import { readText } from '../k8s/node-files.ts'

interface TlsOptions {
  readonly certFile: string
  readonly keyFile: string
  /** The current CA for client certificates, in PEM. Undefined if there is none. */
  readonly clientAuthority: () => string | undefined
  /** CAs whose client certificates never count, even if their chain leads to `clientAuthority`. */
  readonly excludedAuthority?: () => string | undefined
  readonly now: () => number
  readonly log: Log
}

/** The HTTPS side of a server. */
export interface Tls {
  readonly createServer: (options: ServerOptions) => Server
  /** Reloads the certificate, the key and the client CA for new handshakes. Open connections stay open. */
  readonly refresh: () => Promise<void>
  /** The serving certificate that new handshakes get. */
  readonly served: () => X509Certificate
  /** The connection's client certificate, if the *current* CA verifies it. */
  readonly certificateOf: (socket: Socket) => ClientCertificate | undefined
  /** Whether the client presented a certificate, trusted or not. */
  readonly hasCertificate: (socket: Socket) => boolean
}

interface Pair {
  readonly cert: string
  readonly key: string
}

const MAX_NAME_BYTES = 128

/**
 * Reads the serving certificate and its key, and sets up TLS with them. Throws an Error that names the files if they do
 * not hold a matching certificate and key.
 */
export async function openTls(options: TlsOptions): Promise<Tls> {
  const { certFile, keyFile, clientAuthority, excludedAuthority, now, log } = options
  let pair = await readPair(options).catch((error: unknown) => {
    throw new Error(`no serving certificate: ${certFile}, ${keyFile}: ${whyOf(error)}`, { cause: error })
  })
  const wanted = (authority = clientAuthority()) => ({
    pair,
    authority,
    ca: authority && toTrusted(authority, now()),
  })
  let inForce = wanted()
  const servers = new Set<Server>()
  /** The authority that was in force when a connection was made. */
  const shownUnder = new WeakMap<Socket, string | undefined>()
  const checked = new WeakMap<
    Socket,
    { readonly authority: string; readonly peer: PeerCertificate | undefined }
  >()

  const contextOf = () => ({
    ...pair,
    // An empty list trusts nothing, where no list would trust the public CAs.
    ca: inForce.ca ? [inForce.ca] : [],
    minVersion: 'TLSv1.2' as const,
    // No session resumption: a resumed session presents no certificate (RFC 8446, section 2.2).
    secureOptions: constants.SSL_OP_NO_TICKET,
  })

  /**
   * Returns the client certificate if `authority` verifies it and no excluded CA has signed it. The handshake has
   * verified the key and the chain. If the CA has changed since, the new CA must have signed the certificate directly.
   * A chain with intermediates needs a new handshake.
   */
  function check(socket: TLSSocket, authority: string): PeerCertificate | undefined {
    const isChecked =
      socket.authorized &&
      (shownUnder.get(socket) === authority || isSignedBy(socket, authority)) &&
      !isSignedBy(socket, excludedAuthority?.() ?? '')
    const peer = peerCertificateOf(socket)
    if (isChecked || peer === undefined) return isChecked ? peer : undefined
    log('warn', 'client_certificate_untrusted', { commonName: cutBytes(peer.commonName, MAX_NAME_BYTES) })
    return undefined
  }

  return {
    createServer(more) {
      // Client certificates are optional: probes and callers with a token have none. `certificateOf` checks them.
      const clients = { requestCert: true, rejectUnauthorized: false }
      const server = createServer({ ...more, ...contextOf(), ...clients })
      servers.add(server)
      server.on('secureConnection', (socket) => shownUnder.set(socket, inForce.authority))
      server.once('close', () => servers.delete(server))
      return server
    },
    async refresh() {
      pair = await readPair(options).catch((error: unknown) => {
        // The two files may briefly mismatch while they are replaced. Keep the old pair.
        log('warn', 'serving_certificate_unread', { why: whyOf(error) })
        return pair
      })
      const next = wanted()
      if (JSON.stringify(next) === JSON.stringify(inForce)) return
      if (pair.cert !== inForce.pair.cert) log('info', 'serving_certificate_read', {})
      inForce = next
      for (const server of servers) server.setSecureContext(contextOf())
    },
    served: () => new X509Certificate(inForce.pair.cert),
    certificateOf(socket) {
      const authority = clientAuthority()
      if (!(socket instanceof TLSSocket) || authority === undefined) return undefined
      const known = checked.get(socket)
      const peer = known?.authority === authority ? known.peer : check(socket, authority)
      checked.set(socket, { authority, peer })
      return peer !== undefined && peer.validTo > now() ? { commonName: peer.commonName } : undefined
    },
    hasCertificate: (socket) => socket instanceof TLSSocket && socket.getPeerX509Certificate() !== undefined,
  }
}

async function readPair({ certFile, keyFile }: Pick<TlsOptions, 'certFile' | 'keyFile'>): Promise<Pair> {
  const [cert, key] = await Promise.all([readText(certFile), readText(keyFile)])
  // Throws if either is invalid. OpenSSL misses a mismatch if the key has another type, so check that too.
  createSecureContext({ cert, key })
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) {
    throw Object.assign(new Error('key values mismatch'), { code: 'ERR_OSSL_X509_KEY_VALUES_MISMATCH' })
  }
  return { cert, key }
}

/** Returns only the code of an error, because messages from OpenSSL and the file system reveal more than the log needs. */
const whyOf = (error: unknown): string =>
  error instanceof Error && 'code' in error ? String(error.code) : 'no certificate and key in PEM'

interface PeerCertificate {
  readonly commonName: string
  readonly validTo: number
}

function peerCertificateOf(socket: TLSSocket): PeerCertificate | undefined {
  const { subject, valid_to: validTo } = socket.getPeerCertificate()
  const commonName = subject?.CN
  return typeof commonName === 'string' ? { commonName, validTo: Date.parse(validTo) } : undefined
}

/** The readable certificates of a PEM bundle. */
export const parseBundle = (pem: string): readonly X509Certificate[] =>
  certificatesAmong(pem).flatMap((der) => {
    try {
      return new X509Certificate(Buffer.from(der, 'base64'))
    } catch {
      return []
    }
  })

/** Whether a chain can get no further in this bundle, although the CA is not a root. */
export const isLastIntermediate = (ca: X509Certificate, bundle: readonly X509Certificate[]): boolean =>
  !bundle.some((issuer) => ca.verify(issuer.publicKey))

const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'
/** OpenSSL's trust settings for that usage, in DER. */
const FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex')

/**
 * Returns the CA bundle in a form that lets a chain end at an intermediate, as in Go. Node's servers ignore
 * `allowPartialTrustChain`, but OpenSSL honors a TRUSTED CERTIFICATE. It then checks neither the dates nor the usage of
 * that certificate, so this function does.
 */
function toTrusted(pem: string, now: number): string {
  const bundle = parseBundle(pem)
  const blocks = bundle.map((ca) => {
    const isValid = ca.validFromDate.getTime() <= now && now < ca.validToDate.getTime()
    const isForClients = ca.ca && (ca.keyUsage?.includes(CLIENT_AUTH) ?? true)
    if (!(isValid && isForClients && isLastIntermediate(ca, bundle))) return ca.toString()
    const body = Buffer.concat([ca.raw, FOR_CLIENTS])
      .toString('base64')
      .replace(/.{1,64}/g, '$&\n')
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${body}-----END TRUSTED CERTIFICATE-----\n`
  })
  return blocks.join('')
}

/** Whether one of these CAs signed the client certificate directly. */
function isSignedBy(socket: TLSSocket, authority: string): boolean {
  const peer = socket.getPeerX509Certificate()
  return parseBundle(authority).some((ca) => peer?.verify(ca.publicKey))
}
