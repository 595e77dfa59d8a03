/** The hosts that a definition may refer to: exact names, and suffixes that begin with a dot. */
export type WebhookHosts = readonly string[]

/** The host list that allows only the Services of the cluster. */
export const CLUSTER_SERVICES: WebhookHosts = ['.svc']

/** Names of the local machine and of cloud metadata services. A suffix never allows these. */
const LOCAL_NAME =
  /(^|\.)(localhost|localdomain|local)$|^ip6-(localhost|loopback)$|(^|\.)metadata(\.|$)|(^|\.)instance-data(\.|$)/
/** An IP address as `URL` normalises it: IPv4 as four decimals, IPv6 in brackets. */
const ADDRESS = /^(\d+(\.\d+){3}|\[.*\])$/

/** Normalizes a hostname to lowercase without a trailing dot, which names the same host. */
export const plainHost = (hostname: string): string => hostname.toLowerCase().replace(/\.$/, '')

/** Whether the host is listed exactly. Only then may it be an IP address or resolve to a local one. */
export const isListed = (host: string, hosts: WebhookHosts): boolean =>
  hosts.some((each) => !each.startsWith('.') && each === host)

/** Why a definition may not use this host. Checks only the name; its addresses are checked at DNS lookup. */
export function hostProblem(host: string, hosts: WebhookHosts): string | undefined {
  if (isListed(host, hosts)) return undefined
  if (ADDRESS.test(host)) return 'must be a name: an address has to be in MINTONCE_WEBHOOK_HOSTS itself'
  if (LOCAL_NAME.test(host)) {
    return 'names this machine or a metadata service: such a name has to be in MINTONCE_WEBHOOK_HOSTS itself'
  }
  const covered = hosts.some((each) => each.startsWith('.') && host.endsWith(each) && host !== each)
  return covered ? undefined : `is not among the hosts that may be called: ${hosts.join(', ')}`
}
