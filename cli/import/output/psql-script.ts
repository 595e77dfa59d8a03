/** The text of psql.sh, which runs handover.sql. The password never appears in a file or among a command's arguments. */
import type { Tunnel } from '../../../src/client/client.ts'
import { shellWord } from '../../../src/core/text.ts'
import type { Proposal, ServerPod } from '../proposal.ts'
import { commandsFor } from './commands.ts'

/**
 * The command that unsets the variables that would override the script's choice of the server, the database and the
 * role.
 */
const UNSET = 'unset PGSERVICE PGHOSTADDR PGOPTIONS'

const ASK = [
  `if [ -z "\${PGPASSWORD:-}" ]; then`,
  `  printf 'Password of %s: ' "$user" >&2`,
  '  stty -echo; IFS= read -r PGPASSWORD; stty echo; echo >&2',
  'fi',
]

/** The command that prints one value of a Secret. */
function readSecret(proposal: Proposal, name: string, key: string): string {
  const template = `--output=go-template={{index .data "${key}" | base64decode}}`
  return commandsFor(proposal).kubectl('-n', proposal.namespace, 'get', 'secret', name, template)
}

export function writePsqlScript(proposal: Proposal, user: string): string {
  const { server, adminConnection } = proposal
  const key = user === adminConnection.username ? adminConnection.passwordKey : undefined
  return `${[
    '#!/bin/sh',
    '# Runs a file of SQL as the administrator. Usage: sh psql.sh DATABASE FILE',
    'set -eu',
    `user=${shellWord(user)}`,
    ...(key === undefined ? ASK : [`PGPASSWORD=$(${readSecret(proposal, server.adminSecret, key)})`]),
    ...(adminConnection.pod
      ? inPod(commandsFor(proposal).kubectl, adminConnection.pod)
      : onThisMachine(proposal)),
  ].join('\n')}\n`
}

/**
 * Returns the lines that run psql in the server's pod. The database's name is passed in a variable, where it is never
 * taken for a connection string.
 */
function inPod(kubectl: (...words: readonly string[]) => string, pod: ServerPod) {
  const psql = `${UNSET}; IFS= read -r PGPASSWORD; export PGPASSWORD; PGUSER=$1 PGDATABASE=$2 exec psql -Xw -h 127.0.0.1 -p ${pod.port}`
  return [
    "# It uses the psql in the server's pod. The first line of its input is the password.",
    'sql=$(cat "$2")',
    `printf '%s\\n' "$PGPASSWORD" "$sql" | ${kubectl('-n', pod.namespace, 'exec', '-i', pod.resource)} -- \\`,
    `  sh -c ${shellWord(psql)} sh "$user" "$1"`,
  ]
}

function onThisMachine(proposal: Proposal): readonly string[] {
  const { host, port, tlsMode } = proposal.adminConnection
  const { tunnel } = proposal.server
  const psql = (port: number | string) =>
    `PGUSER=$user PGDATABASE=$1 PGSSLMODE=${tlsMode} psql -Xw -h ${shellWord(host)} -p ${port} -f "$2"`
  return [
    ...(tlsMode.startsWith('verify') ? [...findCa(proposal), 'export PGSSLROOTCERT'] : []),
    UNSET,
    'export PGPASSWORD',
    ...(tunnel ? throughTunnel(proposal, tunnel, psql('"$port"')) : [psql(port)]),
  ]
}

/**
 * Returns the lines that run the command `psql` through a port-forward, whose local port it finds in `$port`. The
 * subshell has its own trap, and leaves the one for the CA's file alone.
 */
function throughTunnel(proposal: Proposal, { service, port }: Tunnel, psql: string): readonly string[] {
  const target = ['--address=127.0.0.1', `svc/${service}`, `:${port}`]
  return [
    "# psql connects through a tunnel, and still verifies the server's own hostname.",
    '(',
    '  log=$(mktemp)',
    `  ${commandsFor(proposal).kubectl('-n', proposal.namespace, 'port-forward', ...target)} > "$log" &`,
    '  tunnel=$!',
    `  trap 'rm "$log"; kill $tunnel 2> /dev/null || true' EXIT`,
    `  until grep -q '^Forwarding from' "$log"; do kill -0 $tunnel 2> /dev/null; sleep 1; done`,
    `  port=$(sed -n 's/^Forwarding from 127.0.0.1:\\([0-9]*\\) .*/\\1/p' "$log")`,
    `  PGHOSTADDR=127.0.0.1 ${psql}`,
    ')',
  ]
}

/**
 * Returns the lines that set PGSSLROOTCERT to the configured CA, or else to the system's bundle. Before version 16,
 * psql does not know the system's own CAs.
 */
function findCa(proposal: Proposal): readonly string[] {
  const { server, adminConnection } = proposal
  if (!adminConnection.hasCa)
    return [
      'for bundle in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem; do',
      `  if [ -f $bundle ]; then PGSSLROOTCERT=\${PGSSLROOTCERT:-$bundle}; fi`,
      'done',
    ]
  return [
    'PGSSLROOTCERT=$(mktemp)',
    `trap 'rm "$PGSSLROOTCERT"' EXIT`,
    '# psql reads neither UTF-16 nor a byte order mark, so keep only the ASCII text.',
    `${readSecret(proposal, server.tls?.caSecret ?? server.adminSecret, 'ca.crt')} | LC_ALL=C tr -cd '\\n -~' > "$PGSSLROOTCERT"`,
  ]
}
