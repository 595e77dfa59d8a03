/** The `--help` of `kubectl mint` and `kubectl revoke`. `dev/reference/commands-page.ts` also puts it in the manual. */
import { EXIT_MEANINGS } from './exit-codes.ts'
import { type Flag, flagsOf, type PluginVerb } from './flags.ts'
import { DIRECT_GROUP } from './server/options.ts'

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
Mint a new password for an account. It is displayed only once, and replaces the previous password.
See docs/people/connecting-with-kubectl.md.

Usage:
  kubectl mint NAME [options]
  kubectl mint NAME [options] -- COMMAND [ARGUMENTS]
  kubectl mint [-n NAMESPACE | -A]

  Without NAME, the plugin lists the accounts that you can mint on standard error and exits with code 2.
  Flags must follow "mint", because kubectl does not accept flags before a plugin name.

Examples:
  # Connect as your own user in a team, and record a reason in the history
  kubectl mint -n db orders.analysts --reason INC-2041 -- psql

  # Print connection details for a graphical client, and forward 127.0.0.1:15432 until you press Ctrl-C
  kubectl mint -n db orders.analysts --hold --local-port 15432

  # In a pipeline, run a command as a user that no other job has, even if they all share one identity
  kubectl mint -n db orders.analysts --parallel --ttl 15m -- ./report

  # Write DB_USERNAME and DB_PASSWORD to a private file that a shell can source
  kubectl mint -n db orders.analysts -o env --to-file orders.env

When the password takes effect:
  The previous password works until the database operator applies the new one. The plugin waits for that if
  the account belongs to an AccountSet. For other accounts, add --wait.

Running a command:
  The plugin mints a password, waits for it to be applied, runs the command and revokes the password. It exits
  with the command's exit code, or with 128 plus the signal number after --hold. If the account has no maximum
  TTL, the password expires after 24 hours, in case the plugin is killed. To run longer, set --ttl or --keep.

  Clients of MySQL, MariaDB, ClickHouse, Redis and Valkey are configured automatically. Other programs receive
  PGUSER, PGPASSWORD, DB_USERNAME and DB_PASSWORD. If the account has an address or you set --forward, they
  also receive PGHOST, PGPORT, DB_HOST and DB_PORT. A Service is reached through a tunnel.
`

const REVOKE = `
Revoke the password of an account, by replacing it with a random one that is never displayed.
See docs/people/offboarding-and-access-reviews.md.

Usage:
  kubectl revoke NAME... [options]
  kubectl revoke --person USER [--block] [options]
  kubectl revoke --everyone TEAM [options]
  kubectl revoke --account-set NAME [--force] [options]

  A name can have the form NAMESPACE/NAME.
  Flags must follow "revoke", because kubectl does not accept flags before a plugin name.

Examples:
  # Revoke your own password in a team. To restore access, mint a new one
  kubectl revoke -n db orders.analysts

  # Offboard a person: block them in teams, and revoke their own passwords and any others that they minted
  kubectl revoke -A --person jane@example.org --block --reason "left the company"

  # Revoke the passwords of all members of a team, for example after a leak
  kubectl revoke -n db --everyone orders.analysts

  # Revoke every account of an AccountSet, including those of its applications
  kubectl revoke -n db --account-set orders --force

When the revocation takes effect:
  The old password works until the database operator applies the revocation, so the plugin waits for that.
  With --wait=0, exit code 0 means only that the revocation is stored. It is safe to run the command again.

  For an account of an AccountSet, the operator also locks the user and terminates its sessions. For other
  accounts, revoking a password does not terminate open sessions. On PostgreSQL, an open session can even
  set a new password for its own account. After a leak, follow
  "Open sessions" in docs/operations/leaked-passwords.md.

  If the account uses the plaintext format, anyone who can read its Secret can log in with the new password.

Revoking several passwords:
  If a revocation fails, the plugin continues with the others, and exits with the lowest exit code among the
  failures. --person, --everyone and --account-set require permission to list Credentials. Without --wait=0,
  they also repeat earlier revocations, and revoke the passwords that are minted during the wait.
`

const SERVER = `
Using --server:
  On Knative or a worker, call the mint service directly, with a token instead of your kubeconfig. The default
  API group is then ${DIRECT_GROUP}, and the default timeout is one minute.
`

const TEXTS = { mint: MINT + SERVER, revoke: REVOKE + SERVER } as const
