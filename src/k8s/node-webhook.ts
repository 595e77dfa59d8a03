/**
 * The HTTPS client with which the mint service on Node calls the webhook of an ApplicationDefinition. To prevent
 * server-side request forgery, it rejects names that resolve to addresses such as loopback or a cloud's metadata
 * service.
 */
import { type LookupAddress, type LookupOptions, lookup } from 'node:dns'
import { BlockList, isIPv6, type LookupFunction } from 'node:net'
import { createHttpsClient, type HttpsClient } from './node-https.ts'

interface Server {
  /** The name that the certificate must have. */
  readonly host: string
  /** The CA certificates to trust (PEM). Defaults to the CAs that Node trusts. */
  readonly ca: string | undefined
  /** Whether the name may resolve to a loopback or link-local address. */
  readonly mayBeLocal: boolean
}

type Resolve = (
  hostname: string,
  options: LookupOptions & { readonly all: true },
  done: (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void,
) => void

/** Loopback, link-local, multicast, unspecified and broadcast addresses (RFC 6890), and cloud metadata services. */
const NEVER = new BlockList()
for (const [net, prefix] of [
  ['0.0.0.0', 8],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['224.0.0.0', 4],
  ['240.0.0.0', 4],
] as const) {
  NEVER.addSubnet(net, prefix, 'ipv4')
}
for (const [net, prefix] of [
  // IPv6 ranges that embed IPv4: compatible (RFC 4291), translated (RFC 6052, 8215, 2765) and 6to4 (RFC 3056). No Service
  // uses them. Mapped addresses are checked as IPv4.
  ['::', 96],
  ['64:ff9b::', 96],
  ['64:ff9b:1::', 48],
  ['::ffff:0:0:0', 96],
  ['2002::', 16],
  ['fe80::', 10],
  // Site-local (RFC 3879): deprecated, but sometimes still routed.
  ['fec0::', 10],
  // Metadata and pod identity of AWS, metadata of Google.
  ['fd00:ec2::', 32],
  ['fd20:ce::', 32],
  ['ff00::', 8],
] as const) {
  NEVER.addSubnet(net, prefix, 'ipv6')
}
NEVER.addAddress('100.100.100.200', 'ipv4')
NEVER.addAddress('168.63.129.16', 'ipv4')
// The metadata service of Oracle Cloud.
NEVER.addAddress('192.0.0.192', 'ipv4')

/** Whether a definition's webhook is barred from this address. */
export const isForbiddenAddress = (address: string): boolean => {
  const bare = address.replace(/%.*$/, '')
  return NEVER.check(bare, isIPv6(bare) ? 'ipv6' : 'ipv4')
}

/** A DNS lookup that fails with `ADDRESS_NOT_ALLOWED` if any address of the name is forbidden. */
export const guardedLookup =
  (resolve: Resolve): LookupFunction =>
  (hostname, options, done) => {
    resolve(hostname, { ...options, all: true }, (error, addresses) => {
      if (error) return done(error, [])
      const [first] = addresses
      if (first === undefined || addresses.some(({ address }) => isForbiddenAddress(address))) {
        return done(Object.assign(new Error('refused'), { code: 'ADDRESS_NOT_ALLOWED' }), [])
      }
      return options.all ? done(null, addresses) : done(null, first.address, first.family)
    })
  }

/** A client for one webhook. It verifies the certificate, and checks the addresses on every lookup. */
export const createWebhookClient = ({ host, ca, mayBeLocal }: Server): HttpsClient =>
  createHttpsClient(undefined, {
    ...(ca === undefined ? {} : { ca }),
    servername: host,
    ...(mayBeLocal ? {} : { lookup: guardedLookup(lookup) }),
    rejectUnauthorized: true,
  })
