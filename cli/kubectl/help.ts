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
Mint a new password for an account.

The password is displayed only once and cannot be retrieved later. The cluster stores only what the database
needs to verify it.

Usage:
  kubectl mint NAME [options]
  kubectl mint NAME [options] -- COMMAND [ARGUMENTS]
  kubectl mint [-n NAMESPACE | -A]

  Without NAME, the plugin lists the accounts that you can mint on standard error and exits with code 2.
  Flags must follow "mint", because kubectl does not accept flags before a plugin name.

Examples:
  # Mint a password and print it with the username and the time of issue
  kubectl mint -n db orders.analysts

  # Connect as your own user in a team, and record a reason in the history
  kubectl mint -n db orders.analysts --reason INC-2041 -- psql

  # In a pipeline, run a command as a user that no other job has, even if they all share one identity
  kubectl mint -n db orders.analysts --parallel --ttl 15m -- ./report

  # Print connection details for a graphical client, and forward 127.0.0.1:15432 until you press Ctrl-C
  kubectl mint -n db orders.analysts --hold --local-port 15432

  # Run psql through a tunnel to a Service, with a password that is revoked on exit or after one hour
  kubectl mint -n db orders.analysts --ttl 1h --forward svc/orders:5432 -- psql app

  # Listen on local port 15432 instead of a random port
  kubectl mint -n db orders.analysts --ttl 1h --forward svc/orders:15432:5432 -- psql app

  # Store the credentials in a Secret
  kubectl mint -n db orders.analysts --to-secret orders-login

  # Write DB_USERNAME and DB_PASSWORD to a private file that a shell can source
  kubectl mint -n db orders.analysts -o env --to-file orders.env

  # Print a connection URI with percent-encoded credentials
  kubectl mint -n db orders.analysts -o uri --template 'postgresql://{username}:{password}@orders.db.svc/app'

  # Check that the request would succeed, without changing anything
  kubectl mint -n db orders.analysts --dry-run=server

  # Mint a password only if the Credential has not changed since you read it
  version=$(kubectl get credentials.credentials.cozystack.io -n db orders.analysts \\
    -o jsonpath='{.metadata.resourceVersion}')
  kubectl mint -n db orders.analysts --resource-version "$version"

When the password takes effect:
  A new password takes effect when the database operator applies it, usually within seconds. Until then, the
  previous password remains valid. Open sessions are not affected.

  For an account of an AccountSet, the plugin prints or stores the password and then waits. It exits with code
  8 if the password is not applied in time. If you may not read the Credential, it prints a note and exits
  with 0. Use --wait=0 to return at once. An explicit --wait also waits for other accounts, and exits with
  code 9 if the password cannot be confirmed.

  If the response is lost (exit code 6) or the command is interrupted, the password might have been replaced
  without being displayed. Run the command again. Only the most recent password is valid.

  Because every request replaces the password, the plugin never retries automatically. Scripts should check
  the exit code before retrying.

Running a command:
  The plugin mints a password, waits for it to be applied, runs the command and then revokes the password. Use
  --wait=TIME to change the timeout. Once the command has started, the plugin exits with its exit code, or
  with code 8 if the command succeeded and its password may still work.

  If the account has no limit, the password expires after 24 hours, in case the plugin is killed. For a
  command that runs longer, set --ttl or --keep. The same applies to --hold.

  MariaDB and MySQL clients, clickhouse-client, redis-cli and valkey-cli each receive the credentials through
  their own mechanism. All other programs, including PostgreSQL clients, receive PGUSER, PGPASSWORD,
  DB_USERNAME and DB_PASSWORD. With --forward, they also receive PGHOST, PGPORT, DB_HOST and DB_PORT. If the
  account has an address, the plugin passes its host and database to the command, and opens a tunnel if the
  host is a Service. Through a tunnel, a database's client must not name another host with -h or --host:
  the plugin then exits with code 2 before minting.

  The commands of a team member on one machine share a password, and the last one to exit revokes it. With
  --keep, --ttl or a different --reason, or if a new password would last more than twice as long, a command
  replaces that password instead.

  For any other account, a second command always replaces the password of the first and prints a warning. If
  the account belongs to an AccountSet, the last command on this machine revokes.

Using --parallel:
  In a team, each identity has 32 slots in addition to its ordinary account. With --parallel, the plugin mints
  for a free slot, never shares that password, and revokes only that slot. If no slot is free, it exits with
  code 7. Set a short --ttl, because a command that is killed holds its slot until the password expires. So
  does a password that is printed or stored, unless you revoke it with "kubectl revoke NAME --id ID". With
  -o env, the variable DB_PASSWORD_ID has that id.

Using --hold:
  With --hold, the plugin prints the credentials and the address instead of running a command. It revokes the
  password when you press Ctrl-C, send SIGTERM or close the terminal. The exit code is 128 plus the signal
  number.
`

const REVOKE = `
Revoke the password of an account.

The password is replaced with a random one that is never displayed. To restore access, mint a new password.

Usage:
  kubectl revoke NAME... [options]
  kubectl revoke --person USER [--block] [options]
  kubectl revoke --everyone TEAM [options]
  kubectl revoke --account-set NAME [--force] [options]

  A name can have the form NAMESPACE/NAME.
  Flags must follow "revoke", because kubectl does not accept flags before a plugin name.

Examples:
  # Revoke your own password in a team, and wait until the database has applied that
  kubectl revoke -n db orders.analysts

  # Offboard a person: block them in teams, and revoke their own passwords and any others that they minted
  kubectl revoke -A --person jane@example.org --block --reason "left the company"

  # Revoke the passwords of all members of a team, for example after a leak
  kubectl revoke -n db --everyone orders.analysts

  # Revoke only the parallel password that an earlier step has minted with -o env
  kubectl revoke -n db orders.analysts --id "$DB_PASSWORD_ID"

  # Revoke several accounts. Every revocation is stored before the plugin waits for any of them
  kubectl revoke -n db orders.web orders.analysts

  # End every password and session of a database, including those of its applications
  kubectl revoke -n db --account-set orders --force

  # Check that the request would succeed, without changing anything
  kubectl revoke -n db orders.analysts --dry-run=server

  # Revoke the password only if the Credential has not been deleted and recreated
  uid=$(kubectl get credentials.credentials.cozystack.io -n db orders.analysts -o jsonpath='{.metadata.uid}')
  kubectl revoke -n db orders.analysts --uid "$uid"

When the revocation takes effect:
  The old password remains valid until the database operator applies the revocation. The plugin stores the
  revocation and then waits. It exits with code 8 if the revocation is not applied in time. The revocation
  stays stored, and the operator completes it once the cause is gone.

  If the account's engine never reports, or you may not read the Credential, the plugin prints a note and
  exits with 0 at once. With an explicit --wait, it exits with code 9 instead. With --wait=0, exit code 0
  means only that the revocation is stored.

  If the account belongs to an AccountSet, the operator also locks the user and terminates its sessions. The
  plugin exits with code 9 if a session may have survived, because of allowOpenSessions or a standby that
  spec.server.replicas does not list. Set "replicas: []" if no standby serves clients.

  For other accounts, revoking a password does not terminate open sessions. On PostgreSQL, an open session can
  even set a new password for its own account. After a leak, follow
  "Open sessions" in docs/operations/leaked-passwords.md.

  If the account uses the plaintext format, the new password is stored in the account Secret, and anyone who
  can read that Secret can log in.

  If the response is lost (exit code 6) or the command is interrupted, it is safe to run the command again.

Revoking in a team:
  The name of a team refers to your own account in it. If you have none, may list Credentials, and other
  members have passwords, the plugin exits with code 4. Use --everyone to revoke those.

Using --person, --everyone or --account-set:
  These flags require permission to list Credentials. If a revocation fails, the plugin continues with the
  remaining passwords, reports each one that might still be valid, and exits with the lowest exit code among
  the failures, as it does for several names. If no Credential refers to the person, team or AccountSet, it
  exits with code 4.

  --account-set covers every entry, team member and slot, even those that were never minted. If that would
  lock out a Login or the clients of an adopted user, the plugin lists them and exits with code 2, unless you
  add --force. If you may get the AccountSet, it also names the users that it cannot revoke.

  If someone else has replaced a password that the person minted, --person warns that the person might still
  have an open session.

  Accounts that are already revoked are revoked again, in case a user was unlocked manually. Passwords that
  are minted during the wait are revoked too. If a member's Secret was deleted, the plugin also waits until
  the operator has locked that user. With --wait=0, it does none of this, except that --account-set still
  repeats the revocations.

Using --block:
  A person can mint again for as long as their token or certificate carries the group of a team. --block first
  creates a ConfigMap in each namespace that has a team, and prints the command that deletes it. While it
  exists, that username cannot mint in any team of the namespace. Other accounts and impersonation are not
  covered. A name that no Credential refers to is blocked too, although the plugin exits with code 4.

  This requires permission to create ConfigMaps. With --server, the plugin must also be able to confirm that
  the kubeconfig names the same cluster. If a block cannot be created, the plugin still revokes the passwords,
  and then fails.
`

const SERVER = `
Using --server:
  Without an APIService, as on Knative or a worker, the plugin calls the mint service directly. The default
  API group is then ${DIRECT_GROUP}, and the default timeout is one minute. The token decides who you are.
  With --token-command 'kubectl create token NAME --audience mintonce', the plugin renews it before it expires.
  The credentials of the kubeconfig are never sent to the server. From outside the cluster, a Service name is
  reached through a tunnel. The plugin stops if --context, --cluster or --kubeconfig is known to name another
  cluster than that of the server.
`

const TEXTS = { mint: MINT + SERVER, revoke: REVOKE + SERVER } as const
