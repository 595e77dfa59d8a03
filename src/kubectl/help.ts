import { EXIT_MEANINGS } from './exit-codes.ts'
import { type Flag, flagsOf, type PluginVerb } from './flags.ts'

export const helpOf = (verb: PluginVerb): string => `${TEXTS[verb].trim()}

Options:
${flagsOf(verb).map(lineOf).join('\n')}

Exit codes:
${EXIT_MEANINGS.map(([code, meaning]) => `  ${code}  ${meaning}`).join('\n')}
`

const COLUMN = 38

function lineOf({ name, short, value, implied, help }: Flag): string {
  const placeholder = implied ? `[=${value}]` : ` ${value}`
  const names = `${short === undefined ? '    ' : `-${short}, `}--${name}${value === undefined ? '' : placeholder}`
  return `  ${names.padEnd(COLUMN)}${help}`
}

const MINT = `
Mint a password for an account. It is shown this once: the cluster keeps what
the database needs to check it, and nobody can read it again.

Usage:
  kubectl mint NAME [options]        flags go after "mint": kubectl takes none before a plug-in
  kubectl mint NAME [options] -- COMMAND [ARGUMENTS]
  kubectl mint [-n NAMESPACE | -A]   lists what you can mint, on standard error, and exits with 2

Examples:
  # User name, password and time, on the terminal
  kubectl mint postgres-orders.web -n tenant-acme

  # Straight into psql, through a tunnel. The password ends when you leave, or after an hour
  kubectl mint postgres-orders.web --ttl 1h --forward svc/postgres-orders-rw:5432 -- psql app

  # As a member of a team: you get your own user, and the history keeps your reason
  kubectl mint orders.analysts --reason INC-2041 -- psql

  # For a graphical client: shows the login and 127.0.0.1:15432, and revokes at Ctrl-C
  kubectl mint orders.analysts --hold --local-port 15432

  # With the local port 15432, instead of any free one
  kubectl mint postgres-orders.web --ttl 1h --forward svc/postgres-orders-rw:15432:5432 -- psql app

  # Into a Secret of your own
  kubectl mint postgres-orders.web --to-secret orders-login

  # Into a file that nobody else may read: DB_USERNAME='…' and DB_PASSWORD='…', for a shell to source
  kubectl mint postgres-orders.web -o env --to-file orders.env

  # As a URI, percent-encoded
  kubectl mint postgres-orders.web -o uri --template 'postgresql://{username}:{password}@postgres-orders-rw/app'

  # Would it work? Nothing changes
  kubectl mint postgres-orders.web --dry-run=server

  # Only if the credential has not changed
  version=$(kubectl get credentials.credentials.cozystack.io postgres-orders.web \\
    -o jsonpath='{.metadata.resourceVersion}')
  kubectl mint postgres-orders.web --resource-version "$version"

What it means:
  When it is done (the API answers 201), the password is stored. It works as soon as the operator of the
  database has applied it, usually within seconds. Until then any old one does, and open sessions stay
  open.
  When the answer was lost (exit code 6, or an interruption), the password may have been replaced, and
  nobody has seen the new one. Mint again: the newest password is the one that counts.
  A mint is never retried. A script should check the exit code first: each mint replaces the password.

With a command:
  The plug-in mints, waits until the password works (--wait=TIME sets the limit), runs the command, and
  revokes the password. Once the command has started, the exit code is the command's.
  The clients of MariaDB and MySQL, clickhouse-client, redis-cli and valkey-cli get the login in their own
  ways. PostgreSQL's clients and all other programs get PGUSER, PGPASSWORD, DB_USERNAME and DB_PASSWORD;
  with --forward also PGHOST, PGPORT, DB_HOST and DB_PORT.
  If the account has an address, the command gets its host and database, through a tunnel if it is a Service.
  An account has one password. A second command for the same account replaces the first one's, and warns.
  In an AccountSet, if the passwords have a deadline, only the last command on this machine to end revokes.

With --hold:
  The plug-in takes the same steps, but prints the login and the address instead of running a command.
  It revokes at Ctrl-C, at SIGTERM and when the terminal closes. The exit code is 128 plus the signal's number.
`

const REVOKE = `
Revoke the password of an account: it is replaced by a random one that is never shown,
so that the old password stops working. A mint gives access again.

Usage:
  kubectl revoke NAME [options]      flags go after "revoke": kubectl takes none before a plug-in
  kubectl revoke --person USER [options]
  kubectl revoke --everyone TEAM [options]

Examples:
  kubectl revoke postgres-orders.web -n tenant-acme

  # Somebody has left: end their own accounts' passwords, and any other that they minted
  kubectl revoke -A --person jane@example.org --reason "left the company" --wait

  # After a leak: end the passwords of all the people of a team
  kubectl revoke --everyone orders.analysts --wait

  # Would it work? Nothing changes
  kubectl revoke postgres-orders.web --dry-run=server

  # Only if the credential has not been re-created
  uid=$(kubectl get credentials.credentials.cozystack.io postgres-orders.web -o jsonpath='{.metadata.uid}')
  kubectl revoke postgres-orders.web --uid "$uid"

What it means:
  When it is done (the API answers 201), it is stored. The old password works until the operator of the
  database has applied that.
  If the account belongs to an AccountSet, a revoke also locks the user and ends its sessions.
  Otherwise it does not end open sessions. On PostgreSQL, such a session can even set a new password for
  its own account. After a leak, follow "Open sessions" in docs/leak.md.
  With the format plaintext, the account's Secret holds the new password, and its readers can log in.
  When the answer was lost (exit code 6, or an interruption), revoke again: it does no harm.

With --person or --everyone:
  You need the right to list credentials. The plug-in goes on after a failure, names each password that may
  still work, and exits with the lowest code of the failures; the other passwords are revoked all the same.
  A name that no credential knows is exit code 4. A person who still has the right to mint can get a new
  password. If somebody has replaced a password of the person, --person warns that a session may be left.
  With --wait, accounts that are already revoked are revoked again, in case a user was unlocked manually.
`

const TEXTS = { mint: MINT, revoke: REVOKE } as const
