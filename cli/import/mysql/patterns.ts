/** How MySQL and MariaDB match the host of an account, and which of several matching accounts or grants they use. */
import { BlockList, isIP, isIPv4 } from 'node:net'
import { isWildcard, matchesPattern, partsOf } from '../../../controllers/databases/mysql/patterns.ts'

export type MysqlEngine = 'mysql' | 'mariadb'

const EXACT = 1_000_000

/**
 * Returns the rank of a pattern. Of those that match, the server uses only the one with the highest rank. MariaDB
 * prefers the one with more literal characters, and MySQL the one whose first wildcard comes later. A tie depends on
 * the order of creation.
 */
export function rankPattern(engine: MysqlEngine, pattern: string): number {
  const parts = partsOf(pattern)
  if (!parts.some(isWildcard)) return EXACT
  if (pattern === '%') return -1
  if (engine === 'mariadb') return parts.filter((part) => !isWildcard(part)).length
  return parts.slice(0, parts.findIndex(isWildcard)).join('').length
}

/**
 * Returns the rank of an account's host. An address outranks CIDR notation, which outranks a netmask, which outranks
 * any wildcard.
 */
export function rankHost(engine: MysqlEngine, host: string): number {
  const [, mask] = host.split('/')
  if (mask === undefined) return rankPattern(engine, host || '%')
  return isIPv4(mask) ? EXACT - 2 : EXACT - 1
}

/** All items that share the highest rank. */
export function bestOf<T>(items: readonly T[], rank: (item: T) => number): readonly T[] {
  const highest = Math.max(...items.map(rank))
  return items.filter((item) => rank(item) === highest)
}

export interface HostRules {
  readonly engine: MysqlEngine
  /** Whether the server resolves client addresses to names, as it does if `skip_name_resolve` is off. */
  readonly resolvesNames: boolean
}

/** Whether an account's host matches a client. Undefined if that depends on what the server's DNS answers. */
export function matchesHost(rules: HostRules, host: string, address: string): boolean | undefined {
  const [network = '', mask] = host.split('/')
  if (mask !== undefined)
    return isIPv4(network) && isIPv4(address) && isInNetwork(rules, network, mask, address)
  if (matchesPattern((host || '%').toLowerCase(), address.toLowerCase())) return true
  if (!rules.resolvesNames) return false
  if (host === 'localhost') return address === '127.0.0.1' || address === '::1'
  const isAddressPattern = /^[\d.%_]+$/.test(host) || host.includes(':')
  return isAddressPattern || isIP(address) === 0 ? false : undefined
}

function isInNetwork({ engine }: HostRules, network: string, mask: string, address: string): boolean {
  const toBits = (text: string) => text.split('.').reduce((bits, byte) => (bits << 8) | Number(byte), 0)
  if (isIPv4(mask)) return (toBits(address) & toBits(mask)) === toBits(network)
  // MariaDB has no CIDR notation.
  if (engine === 'mariadb' || !/^([12]?\d|3[0-2])$/.test(mask)) return false
  const subnet = new BlockList()
  subnet.addSubnet(network, Number(mask))
  return subnet.check(address)
}
