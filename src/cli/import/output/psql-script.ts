/** The text of psql.sh, which runs handover.sql. The password never appears in a file or among a command's arguments. */
import { shellWord } from '../../../core/text.ts'
import type { Proposal } from '../proposal.ts'
import { kubectlOf } from './steps.ts'

const ASK = [
  `if [ -z "\${PGPASSWORD:-}" ]; then`,
  `  printf 'Password of %s: ' "$user" >&2`,
  '  stty -echo; IFS= read -r PGPASSWORD; stty echo; echo >&2',
  'fi',
]

export function writePsqlScript(proposal: Proposal, user: string): string {
  const { namespace, server, way } = proposal
  const kubectl = kubectlOf(proposal)
  const template = `--output=go-template={{index .data "${way.passwordKey}" | base64decode}}`
  const read = `PGPASSWORD=$(${kubectl('-n', namespace, 'get', 'secret', server.adminSecret, template)})`
  return `${[
    '#!/bin/sh',
    '# Runs a file of SQL as the administrator. Usage: sh psql.sh DATABASE FILE',
    'set -eu',
    `user=${shellWord(user)}`,
    ...(user === way.username && way.passwordKey !== undefined ? [read] : ASK),
    ...(way.service ? inPod(kubectl, way.service) : onThisMachine(way)),
  ].join('\n')}\n`
}

/** In a variable, a database's name is never taken for a connection string. */
function inPod(kubectl: ReturnType<typeof kubectlOf>, service: NonNullable<Proposal['way']['service']>) {
  const psql = `IFS= read -r PGPASSWORD; export PGPASSWORD; PGUSER=$1 PGDATABASE=$2 exec psql -Xw -h 127.0.0.1 -p ${service.port}`
  return [
    "# It uses the psql in the server's pod. The first line of its input is the password.",
    'sql=$(cat "$2")',
    `printf '%s\\n' "$PGPASSWORD" "$sql" | ${kubectl('-n', service.namespace, 'exec', '-i', `svc/${service.name}`)} -- \\`,
    `  sh -c ${shellWord(psql)} sh "$user" "$1"`,
  ]
}

const onThisMachine = ({ host, port, tlsMode }: Proposal['way']): readonly string[] => [
  ...(tlsMode.startsWith('verify')
    ? ["# psql takes the server's CA from the file in PGSSLROOTCERT, or else from ~/.postgresql/root.crt."]
    : []),
  'export PGPASSWORD',
  `PGUSER=$user PGDATABASE=$1 PGSSLMODE=${tlsMode} exec psql -Xw -h ${shellWord(host)} -p ${port} -f "$2"`,
]
