import { FORMATS } from './output.ts'

/** The group of the APIService. */
export const AGGREGATED_GROUP = 'credentials.cozystack.io'

/** The subresource that a plugin calls. */
export type PluginVerb = 'mint' | 'revoke'

export interface Flag {
  readonly name: string
  readonly short?: string
  /** The placeholder in the help. Undefined for a boolean flag. */
  readonly value?: string
  /** The allowed values. */
  readonly values?: readonly string[]
  /** Makes the value optional. It must then follow a `=`. */
  readonly implied?: string
  readonly isFile?: true
  readonly help: string
}

function outputFlags(verb: PluginVerb): readonly Flag[] {
  const formats = Object.entries(FORMATS).filter(([, each]) => verb === 'mint' || each.worksWithoutPassword)
  const help = formats.map(([name, { about }]) => (about ? `${name} (${about})` : name)).join(', ')
  return [
    { name: 'output', short: 'o', value: 'FORMAT', values: formats.map(([name]) => name), help },
    ...formats.flatMap(([name, { flag }]) => (flag ? { ...flag, help: `for -o ${name}: ${flag.help}` } : [])),
  ]
}

/** Passed on to kubectl unchanged. */
export const KUBECTL_FLAGS: readonly Flag[] = [
  { name: 'context', value: 'NAME', help: 'the kubeconfig context to use' },
  { name: 'kubeconfig', value: 'PATH', isFile: true, help: 'default: $KUBECONFIG, then ~/.kube/config' },
  { name: 'cluster', value: 'NAME', help: 'the kubeconfig cluster to use' },
  { name: 'user', value: 'NAME', help: 'the kubeconfig user to use' },
  { name: 'as', value: 'USER', help: 'the user to impersonate' },
  { name: 'as-group', value: 'GROUP', help: 'with --as; may be repeated' },
  { name: 'as-uid', value: 'UID', help: 'with --as' },
  { name: 'as-user-extra', value: 'KEY=VALUE', help: 'with --as; may be repeated; needs kubectl 1.35' },
]

/** Reads a flag back from the `--name=value` list that is passed on to kubectl. */
export const flagValues = (flags: readonly string[], name: string): string[] =>
  flags.filter((flag) => flag.startsWith(`--${name}=`)).map((flag) => flag.slice(name.length + 3))

const sharedFlags: readonly Flag[] = [
  {
    name: 'namespace',
    short: 'n',
    value: 'NAME',
    help: "the credential's namespace (default: the context's)",
  },
  ...KUBECTL_FLAGS,
  { name: 'reason', value: 'TEXT', help: "why, for the credential's history: one line, such as a ticket" },
  { name: 'resource-version', value: 'VERSION', help: 'fail unless the credential still has this value' },
  { name: 'uid', value: 'UID', help: 'fail unless the credential still has this value' },
  {
    name: 'wait',
    value: 'TIME',
    implied: '30s',
    help: 'print, then wait until the engine has applied the change (30s)',
  },
  {
    name: 'dry-run',
    value: 'HOW',
    values: ['none', 'server'],
    help: 'server: check everything, change nothing',
  },
  {
    name: 'request-timeout',
    value: 'TIME',
    help: 'limit for the request, after login: 30, 30s, 1m (default 0: no limit)',
  },
  {
    name: 'group',
    value: 'NAME',
    help: `API group (default: $MINTONCE_API_GROUP, then ${AGGREGATED_GROUP})`,
  },
  { name: 'help', short: 'h', help: 'show this help' },
  { name: 'version', help: 'show the version' },
]

const mintFlags: readonly Flag[] = [
  { name: 'ttl', value: 'TIME', help: 'mintonce revokes the password after this time: 10s or more, 1h' },
  {
    name: 'to-file',
    value: 'PATH',
    isFile: true,
    help: 'replace this private file with the output (default -o password)',
  },
  {
    name: 'to-secret',
    value: 'NAME',
    help: 'set the keys username and password of this Secret, or create it',
  },
  {
    name: 'forward',
    value: 'TYPE/NAME:[LOCAL:]PORT',
    help: 'with a command or --hold: open a tunnel to this service or pod',
  },
  { name: 'keep', help: 'with a command or --hold: do not revoke afterwards' },
  { name: 'force', help: "mint even if a Login gets this account's password" },
  { name: 'hold', help: 'show the login, keep the tunnel open, and revoke at Ctrl-C' },
  { name: 'local-port', value: 'PORT', help: "the tunnel's port on 127.0.0.1 (default: any free one)" },
  { name: 'all-namespaces', short: 'A', help: 'instead of NAME: list what you can mint in all namespaces' },
]

const revokeFlags: readonly Flag[] = [
  { name: 'person', value: 'USER', help: 'instead of NAME: end every password that this user has' },
  { name: 'all-namespaces', short: 'A', help: 'with --person: search all namespaces' },
  { name: 'everyone', help: 'NAME is a team: end the passwords of all its people, not only yours' },
]

/** In the order of the help. */
export const flagsOf = (verb: PluginVerb): readonly Flag[] => [
  ...outputFlags(verb),
  ...(verb === 'mint' ? mintFlags : revokeFlags),
  ...sharedFlags,
]
