/** Declares the flags of `kubectl mint` and `kubectl revoke`. Parsing, `--help` and completion all use these lists. */
import { FORMATS } from './output.ts'
import { AGGREGATED_GROUP, SERVER_HELP } from './server/options.ts'

/** The subresource that a plugin calls. */
export type PluginVerb = 'mint' | 'revoke'

export interface Flag {
  readonly name: string
  readonly short?: string
  /** The placeholder in the help. Undefined for a boolean flag. */
  readonly value?: string
  /** The allowed values. */
  readonly values?: readonly string[]
  /** The value to use if the flag is given without one. An explicit value must then follow a `=`. */
  readonly implied?: string
  readonly isFile?: true
  readonly help: string
}

function outputFlags(verb: PluginVerb): readonly Flag[] {
  const formats = Object.entries(FORMATS).filter(([, each]) => verb === 'mint' || each.worksWithoutPassword)
  const list = formats.map(([name, { about }]) => (about ? `${name} (${about})` : name)).join(', ')
  const help = `output format: ${list}`
  return [
    { name: 'output', short: 'o', value: 'FORMAT', values: formats.map(([name]) => name), help },
    ...formats.flatMap(([name, { flag }]) =>
      flag ? { ...flag, help: `with -o ${name}, ${flag.help}` } : [],
    ),
  ]
}

/** The flags that are passed on to kubectl unchanged. */
export const KUBECTL_FLAGS: readonly Flag[] = [
  { name: 'context', value: 'NAME', help: 'name of the kubeconfig context to use' },
  {
    name: 'kubeconfig',
    value: 'PATH',
    isFile: true,
    help: 'path to the kubeconfig file (default: $KUBECONFIG, then ~/.kube/config)',
  },
  { name: 'cluster', value: 'NAME', help: 'name of the kubeconfig cluster to use' },
  { name: 'user', value: 'NAME', help: 'name of the kubeconfig user to use' },
  { name: 'as', value: 'USER', help: 'username to impersonate' },
  { name: 'as-group', value: 'GROUP', help: 'with --as, group to impersonate (can be repeated)' },
  { name: 'as-uid', value: 'UID', help: 'with --as, UID to impersonate' },
  {
    name: 'as-user-extra',
    value: 'KEY=VALUE',
    help: 'with --as, extra to impersonate (can be repeated; requires kubectl 1.35)',
  },
]

/** The flags for calling a mint service that has no APIService. Unlike in kubectl, `--server` is not the Kubernetes API. */
export const SERVER_FLAGS: readonly Flag[] = [
  { name: 'server', value: 'URL', help: SERVER_HELP.url },
  { name: 'token-file', value: 'PATH', isFile: true, help: SERVER_HELP.tokenFile },
  { name: 'token-command', value: 'COMMAND', help: SERVER_HELP.tokenCommand },
  { name: 'ca-file', value: 'PATH', isFile: true, help: SERVER_HELP.caFile },
]

/** Reads a flag back from the `--name=value` list that is passed on to kubectl. */
export const flagValues = (flags: readonly string[], name: string): string[] =>
  flags.filter((flag) => flag.startsWith(`--${name}=`)).map((flag) => flag.slice(name.length + 3))

export const DEFAULT_WAIT = '30s'

const sharedFlags: readonly Flag[] = [
  {
    name: 'namespace',
    short: 'n',
    value: 'NAME',
    help: 'namespace of the Credential (default: from the current context)',
  },
  ...KUBECTL_FLAGS,
  ...SERVER_FLAGS,
  {
    name: 'reason',
    value: 'TEXT',
    help: 'one-line reason to record in the history, such as a ticket number',
  },
  {
    name: 'resource-version',
    value: 'VERSION',
    help: 'fail unless the Credential still has this resource version',
  },
  { name: 'uid', value: 'UID', help: 'fail unless the Credential still has this UID' },
  {
    name: 'wait',
    value: 'TIME',
    implied: DEFAULT_WAIT,
    help: `time to wait until the change is applied, or 0 (default: ${DEFAULT_WAIT})`,
  },
  {
    name: 'dry-run',
    value: 'HOW',
    values: ['none', 'server'],
    help: 'if "server", validate the request without changing anything',
  },
  {
    name: 'request-timeout',
    value: 'TIME',
    help: 'timeout after authentication, such as 30, 30s or 1m (default: 0, none)',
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
  {
    name: 'ttl',
    value: 'TIME',
    help: 'revoke the password after this duration, such as 1h or 3d (minimum: 10s)',
  },
  { name: 'parallel', help: 'in a team, get a separate user and leave your other passwords valid' },
  {
    name: 'to-file',
    value: 'PATH',
    isFile: true,
    help: 'replace this file with the output, in mode 0600 (default: -o password)',
  },
  {
    name: 'to-secret',
    value: 'NAME',
    help: 'set the username and password keys of this Secret, creating it if needed',
  },
  {
    name: 'forward',
    value: 'TYPE/NAME:[LOCAL:]PORT',
    help: 'with a command or --hold, open a tunnel to this Service or pod',
  },
  { name: 'keep', help: 'with a command or --hold, do not revoke the password on exit' },
  { name: 'force', help: 'mint even if the password of this account is delivered to a Login' },
  { name: 'hold', help: 'print the credentials, keep the tunnel open and revoke on Ctrl-C' },
  {
    name: 'local-port',
    value: 'PORT',
    help: 'port on 127.0.0.1 for the tunnel (default: a random free port)',
  },
  {
    name: 'all-namespaces',
    short: 'A',
    help: 'without NAME, list the accounts that you can mint in all namespaces',
  },
]

const revokeFlags: readonly Flag[] = [
  { name: 'id', value: 'ID', help: 'revoke only the password with this id, such as a parallel password' },
  { name: 'person', value: 'USER', help: 'revoke all passwords of this Kubernetes user (replaces NAME)' },
  { name: 'block', help: 'with --person, also keep that user from minting in teams' },
  { name: 'all-namespaces', short: 'A', help: 'with --person, search all namespaces' },
  { name: 'everyone', help: 'revoke the passwords of all members of the team NAME, not only your own' },
  { name: 'account-set', value: 'NAME', help: 'revoke every account of this AccountSet (replaces NAME)' },
  { name: 'force', help: 'with --account-set, also lock out Logins and adopted users' },
]

/** Returns the flags of a plugin, in the order of its help. */
export const flagsOf = (verb: PluginVerb): readonly Flag[] => [
  ...outputFlags(verb),
  ...(verb === 'mint' ? mintFlags : revokeFlags),
  ...sharedFlags,
]
