#!/usr/bin/env bash
# Verifies that revoking a password locks its user out of your own database server.
# See docs/databases/managed-services.md. Works with bash 3.2, which macOS ships.

# A trace would print the passwords, and `allexport` would pass them to every program.
set +o xtrace +o allexport +o errexit -o nounset
unset minted password old_password

usage() {
  cat <<'USAGE'
Usage: verify-revocation.sh [OPTIONS] NAME ADDRESS...

Mints a password for the team or account NAME, opens a session on each ADDRESS, revokes the password, and reports
each session or login that survives. List the primary and every replica, each by its own address.

Addresses:
  HOST[:PORT]             connect directly (default port: that of the account's address)
  HOST=LOCAL_PORT         connect to HOST through a tunnel that you have opened on 127.0.0.1

Options:
  -n, --namespace NAME    namespace of the AccountSet
  --replace-password      required if NAME is not a team; whoever uses the account loses access
  --tls-mode MODE         verify-full, verify-ca, require or disable (default: that of the account)
  --tls-ca FILE           CA certificates of the database server (default: those of the account)
  --wait TIME             how long the operator may take to apply each change (default: 30s)
  --reason TEXT           reason to record in the history
  --context, --kubeconfig, --server, --token-file, --token-command, --ca-file, --group
                          passed on to kubectl mint and kubectl revoke

Exit codes:
  0  Every address passed.
  1  A session or password survived, or a revocation failed.
  2  The command line is invalid. Nothing was minted.
  3  Nothing is known to have survived, but the verification is incomplete.
USAGE
}

readonly FAILED=1 MISUSED=2 UNVERIFIED=3
# Only one retry for a lagging replica, because Supabase bans a client after two or three failed logins.
readonly FIRST_PAUSE=2 RETRY_PAUSE=10
readonly CONNECT_SECONDS=10 ANSWER_SECONDS=20
# Revokes the password even if this script is killed.
readonly TTL=15m
# Each query takes 0.2 seconds, so a session ends by itself after the TTL.
readonly SESSION_QUERIES=5000

misuse() {
  printf 'error: %s\nSee "%s --help".\n' "$1" "${0##*/}" >&2
  exit $MISUSED
}

give_up() {
  printf 'error: %s\n' "$1" >&2
  exit $((result == FAILED ? FAILED : UNVERIFIED))
}

# report PASS|FAIL|UNVERIFIED INDEX TEXT
report() {
  printf '%s %s: %s\n' "$1" "${addresses[$2]}" "$3"
  if [ "$1" = FAIL ]; then
    result=$FAILED
  elif [ "$1" = UNVERIFIED ] && [ "$result" = 0 ]; then
    result=$UNVERIFIED
  fi
}

# --- The command line

parse_arguments() {
  local option value
  while [ $# -gt 0 ]; do
    option=${1%%=*}
    case $option in
      -h | --help) usage && exit 0 ;;
      --replace-password)
        [ "$1" = "$option" ] || misuse "$option takes no value"
        may_replace=true
        ;;
      -n | --namespace | --context | --kubeconfig | --server | --token-file | --token-command | --ca-file | \
        --group | --reason | --wait | --tls-mode | --tls-ca)
        if [ "$1" = "$option" ]; then value=${2-} && shift; else value=${1#*=}; fi
        [ -n "$value" ] || misuse "$option needs a value"
        set_option "$option" "$value"
        ;;
      -*) misuse "unknown option $option" ;;
      *) if [ -z "$name" ]; then name=$1; else add_address "$1"; fi ;;
    esac
    shift
  done
  [ ${#addresses[@]} -gt 0 ] ||
    misuse 'name a team and at least one address, as in: -n db orders.analysts orders.db.example.org:5432'
}

set_option() {
  case $1 in
    --reason) reason=$2 ;;
    --wait)
      [[ $2 =~ ^[1-9][0-9]*[sm]$ ]] || misuse '--wait needs a time such as 30s or 2m'
      wait_time=$2
      ;;
    --tls-mode)
      [[ $2 =~ ^(verify-full|verify-ca|require|disable)$ ]] ||
        misuse '--tls-mode must be verify-full, verify-ca, require or disable'
      tls_mode=$2
      ;;
    --tls-ca)
      [[ -f $2 && -r $2 ]] || misuse "cannot read $2: give --tls-ca a file with CA certificates"
      tls_ca=$2
      ;;
    -n) flags+=("--namespace=$2") ;;
    *) flags+=("$1=$2") ;;
  esac
}

add_address() {
  local form='^([A-Za-z0-9][-A-Za-z0-9._]*|\[[0-9A-Fa-f:.]+\])(([:=])([1-9][0-9]{0,4}))?$'
  if ! [[ $1 =~ $form ]] || [ "${BASH_REMATCH[4]:-0}" -gt 65535 ]; then
    misuse 'write each address as HOST, HOST:PORT or HOST=LOCAL_PORT, without a scheme, user or database'
  fi
  local host=${BASH_REMATCH[1]#\[} i=${#addresses[@]}
  addresses[i]=$1 hosts[i]=${host%\]} ports[i]=${BASH_REMATCH[4]:-} tunnels[i]=''
  if [ "${BASH_REMATCH[3]:-}" = '=' ]; then tunnels[i]=127.0.0.1; fi
}

# --- The account

plugin() {
  kubectl "$1" "$name" ${flags[@]+"${flags[@]}"} "--reason=$reason" "${@:2}"
}

# field JSON PATH, such as status.tls.mode. Relies on the indentation of `-o json`, so that jq is not required.
field() {
  printf '%s\n' "$1" | awk -v wanted="$2" '
    match($0, /^ +"[^"]+": /) {
      depth = (index($0, "\"") - 1) / 4
      key = substr($0, depth * 4 + 2, RLENGTH - depth * 4 - 4)
      path[depth] = depth > 1 ? path[depth - 1] "." key : key
      if (path[depth] != wanted) next
      value = substr($0, RLENGTH + 2)
      sub(/",?$/, "", value)
      gsub(/\\r/, "", value)
      gsub(/\\n/, "\n", value)
      print value
    }'
}

# Uses only dry runs. The mint service rejects the first for an account that belongs to a Login.
inspect_account() {
  command -v kubectl >/dev/null || misuse 'kubectl is not on the PATH: install it and the mintonce plugins'
  account=$(plugin mint --dry-run=server -o json) ||
    give_up "cannot mint $name, so nothing was changed. Use a team that you are a member of."
  [ -n "$(field "$account" status.accountSet)" ] ||
    misuse "$name is not in an AccountSet, so nothing terminates its sessions: use a team of an AccountSet"
  [ -n "$(field "$account" status.person)" ] || $may_replace ||
    misuse "$name is not a team, and an application that uses it would lose access: use a team, or add --replace-password if nothing uses this account"
  local message
  message=$(plugin revoke --dry-run=server 2>&1) || give_up "cannot revoke $name, so nothing was minted: $message"
  # The account may have a shorter maximum, which then applies.
  if plugin mint --dry-run=server "--ttl=$TTL" >/dev/null 2>&1; then ttl_flag=--ttl=$TTL; fi
}

# server_field PATH [RELATED_PATH]: reads the settings of the tunnel if they have PATH. They describe the server itself,
# whereas those of the account may describe a pooler.
server_field() {
  local holder=status
  [ -z "$(field "$account" "status.tunnel.$1")" ] || holder=status.tunnel
  field "$account" "$holder.${2:-$1}"
}

choose_client() {
  local form='^([a-z]+)://(\[[^]]*\]|[^:/?]+)(:([0-9]+))?(/([^?]*))?' candidates each
  [[ $(server_field address) =~ $form ]] ||
    give_up "$name has no address yet. Wait until its AccountSet is ready."
  default_port=${BASH_REMATCH[4]:-} database=${BASH_REMATCH[6]:-}
  case ${BASH_REMATCH[1]} in
    postgres*) candidates='psql' default_port=${default_port:-5432} ;;
    mysql) candidates='mysql mariadb' default_port=${default_port:-3306} ;;
    *) candidates='mariadb mysql' default_port=${default_port:-3306} ;;
  esac
  database=$(printf '%b' "${database//\%/\\x}")
  for each in $candidates; do
    client=$(command -v "$each") && break
  done
  [ -n "$client" ] || misuse "install ${candidates/ / or }, or add it to the PATH"
  # The name does not tell: on Debian, `mysql` is MariaDB's client.
  if [ "$each" = psql ]; then
    family=postgresql
  elif [[ $("$client" --no-defaults --version) == *-MariaDB* ]]; then
    family=mariadb
  else
    family=mysql
  fi
}

choose_tls() {
  # As in the plugin, the user's variables win. With `prefer` and `allow`, libpq would try each password twice.
  if [ $family = postgresql ]; then
    tls_ca=${tls_ca:-${PGSSLROOTCERT:-}}
    [[ ${PGSSLMODE:-} =~ ^(prefer|allow)$ ]] || tls_mode=${tls_mode:-${PGSSLMODE:-}}
  fi
  tls_mode=${tls_mode:-$(server_field tls.mode)}
  [ -n "$tls_mode$tls_ca" ] ||
    misuse "the account $name has no TLS mode: add --tls-ca FILE with the CA of the server, or choose a --tls-mode"
  case $tls_mode in
    verify-ca) ;;
    require | disable) return ;;
    *) tls_mode=verify-full ;;
  esac
  if [[ $family != postgresql && $tls_mode = verify-full && ${tunnels[*]} == *127* ]]; then
    misuse "${client##*/} cannot verify a hostname through a tunnel: run this script where it can connect directly, or add --tls-mode verify-ca to verify only the CA"
  fi
  [ -z "$tls_ca" ] || return
  server_field tls.mode tls.ca >"$folder/ca.crt"
  # Anyone can get a certificate from a public CA, so those prove something only together with the hostname.
  [[ -s $folder/ca.crt || $tls_mode = verify-full ]] || misuse "$name has no CA: add --tls-ca FILE"
  for tls_ca in "$folder/ca.crt" "${SSL_CERT_FILE:-}" /etc/ssl/certs/ca-certificates.crt \
    /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem; do
    [ -s "$tls_ca" ] && return
  done
  misuse "$name has no CA, and the public CAs of this system were not found: add --tls-ca FILE"
}

mint() {
  local i
  must_revoke=true
  minted=$(plugin mint -o json "--wait=$wait_time" ${ttl_flag:+"$ttl_flag"})
  case $? in
    0) ;;
    # Nothing was changed, and the account's current password is not ours to revoke.
    1 | 2 | 3 | 4 | 5 | 7) must_revoke=false && give_up 'no password was minted.' ;;
    *)
      for i in "${!addresses[@]}"; do report UNVERIFIED "$i" 'the operator has not applied the password'; done
      give_up 'the new password was not applied. Run "mintonce doctor".'
      ;;
  esac
  username=$(field "$minted" status.username)
  password=$(field "$minted" status.password)
  sleep $FIRST_PAUSE
}

revoke() {
  plugin revoke "--wait=$wait_time" >/dev/null
  local code=$?
  # With 8 and 9 the revocation is stored, so repeating it would not help.
  case $code in 0 | 8 | 9) must_revoke=false ;; esac
  # 9 means that the plugin cannot rule out a surviving session, which is what this script then tests.
  # In a trap, a bare `return` would return the script's exit code.
  case $code in 0 | 9) return 0 ;; esac
  result=$FAILED
  echo "FAIL $name: kubectl revoke exited with $code, so the password may still work"
  return 1
}

# --- The database clients

# run_psql and run_mysql take INDEX PASSWORD, and replace the shell. They ignore the user's option files.
run_psql() {
  unset PGSERVICE PGHOSTADDR PGOPTIONS PGTARGETSESSIONATTRS PGSSLROOTCERT
  # libpq connects to PGHOSTADDR, and verifies the name in PGHOST.
  [ -z "${tunnels[$1]}" ] || export PGHOSTADDR=${tunnels[$1]}
  [ -z "$tls_ca" ] || export PGSSLROOTCERT=$tls_ca
  export PGPASSWORD=$2 PGDATABASE=${database:-postgres} PGSSLMODE=$tls_mode PGGSSENCMODE=disable
  export PGCONNECT_TIMEOUT=$CONNECT_SECONDS
  exec "$client" --no-psqlrc --no-password --no-align --tuples-only --set=ON_ERROR_STOP=1 --set=VERBOSITY=verbose \
    "--host=${hosts[$1]}" "--port=${ports[$1]:-$default_port}" "--username=$username"
}

run_mysql() {
  local tls
  case $family/$tls_mode in
    mysql/verify-full) tls=(--ssl-mode=VERIFY_IDENTITY "--ssl-ca=$tls_ca") ;;
    mysql/verify-ca) tls=(--ssl-mode=VERIFY_CA "--ssl-ca=$tls_ca") ;;
    mysql/require) tls=(--ssl-mode=REQUIRED) ;;
    mysql/disable) tls=(--ssl-mode=DISABLED --get-server-public-key) ;;
    mariadb/verify-full) tls=(--ssl --ssl-verify-server-cert "--ssl-ca=$tls_ca") ;;
    mariadb/verify-ca) tls=(--ssl --skip-ssl-verify-server-cert "--ssl-ca=$tls_ca") ;;
    mariadb/require) tls=(--ssl --skip-ssl-verify-server-cert) ;;
    mariadb/disable) tls=(--skip-ssl --skip-ssl-verify-server-cert) ;;
  esac
  # MySQL reads ~/.mylogin.cnf even with --no-defaults.
  export MYSQL_PWD=$2 MYSQL_TEST_LOGIN_FILE=/dev/null
  exec "$client" --no-defaults --batch --unbuffered --skip-column-names --skip-reconnect --protocol=TCP \
    "--connect-timeout=$CONNECT_SECONDS" "${tls[@]}" \
    "--host=${tunnels[$1]:-${hosts[$1]}}" "--port=${ports[$1]:-$default_port}" "--user=$username"
}

# A session runs one query after another. No idle limit can end it, and its output shows that it is still open.
write_queries() {
  local pause=SLEEP n
  [ $family != postgresql ] || pause=pg_sleep
  echo "SELECT 'answered';" >"$folder/login.sql"
  for ((n = 0; n < SESSION_QUERIES; n++)); do echo "SELECT 'answered', $pause(0.2);"; done >"$folder/session.sql"
}

count_answers() { grep -c '^answered' "$1.out"; }

# await_answer PID LOG COUNT: waits for more than COUNT answers. Sets `outcome` to answered, ended or silent.
await_answer() {
  local limit=$((SECONDS + ANSWER_SECONDS)) is_running
  while :; do
    is_running=true
    kill -0 "$1" 2>/dev/null || is_running=false
    if [ "$(count_answers "$2")" -gt "$3" ]; then outcome=answered && return; fi
    if ! $is_running; then outcome=ended && return; fi
    if [ $SECONDS -ge $limit ]; then outcome=silent && return; fi
    sleep 0.1
  done
}

stop_client() {
  { jobs -pr | grep -qx "$1" && kill -KILL "$1"; wait "$1"; } 2>/dev/null
}

describe_error() {
  if [ -s "$1.err" ]; then tr -s '\n\t' '  ' <"$1.err" | sed 's/ $//'; else echo 'no answer in time'; fi
}

# connect INDEX PASSWORD login|session: sets `pid`, `log`, and `outcome` to answered, rejected, locked or error.
connect() {
  log=$folder/$3-$1
  : >"$log.out"
  (
    export LC_ALL=C
    if [ $family = postgresql ]; then run_psql "$1" "$2"; else run_mysql "$1" "$2"; fi
  ) <"$folder/$3.sql" >>"$log.out" 2>"$log.err" &
  pid=$!
  await_answer $pid "$log" 0
  [[ $outcome = answered && $3 = session ]] || stop_client $pid
  if [ "$outcome" = answered ]; then
    return
  elif grep -Eq '^ERROR 1045 |FATAL: .*(password|SASL) authentication failed' "$log.err"; then
    outcome=rejected
  elif grep -Eq '^ERROR (3118|4151) |FATAL: .*is not permitted to log in' "$log.err"; then
    outcome=locked
  else
    outcome=error
  fi
}

# Sets `outcome` as await_answer does. The first answer may belong to a query that was already running.
probe_session() {
  log=$folder/session-$1
  await_answer "${sessions[$1]}" "$log" $(($(count_answers "$log") + 1))
}

# PostgreSQL says that an administrator has terminated a session. MySQL and MariaDB may only close the connection,
# which counts because the session was busy, and the address must also answer the login that follows.
was_terminated() {
  grep -Eq 'FATAL: +57P01|^ERROR (1317|1927|2006|2013|2026|3169) ' "$1.err"
}

# --- The checks

open_sessions() {
  local i
  for i in "${!addresses[@]}"; do
    connect "$i" "$password" session
    if [[ $outcome = rejected || $outcome = locked ]]; then
      echo "Waiting $RETRY_PAUSE seconds for the password to reach ${addresses[i]}."
      sleep $RETRY_PAUSE
      connect "$i" "$password" session
    fi
    if [ "$outcome" = answered ]; then
      sessions[i]=$pid
    else
      report UNVERIFIED "$i" "cannot open a session: $(describe_error "$log")"
    fi
  done
  for i in "${!addresses[@]}"; do
    [ -n "${sessions[i]:-}" ] || continue
    probe_session "$i"
    [ "$outcome" != answered ] || continue
    stop_client "${sessions[i]}"
    sessions[i]=''
    report UNVERIFIED "$i" "the session ended before the revocation: $(describe_error "$log")"
  done
}

check_address() {
  local session session_log=$folder/session-$1
  probe_session "$1"
  session=$outcome
  stop_client "${sessions[$1]}"
  connect "$1" "$password" login

  if [ "$session" = answered ]; then
    report FAIL "$1" 'the session survived the revocation'
  elif [[ $session = ended && $outcome != error ]] && was_terminated "$session_log"; then
    report PASS "$1" 'the session was terminated'
  else
    report UNVERIFIED "$1" "the session stopped, but perhaps not because of the revocation: $(describe_error "$session_log")"
  fi

  case $outcome in
    answered) report FAIL "$1" 'the revoked password still logs in' ;;
    error) report UNVERIFIED "$1" "cannot tell whether the revoked password works: $(describe_error "$log")" ;;
    *) report PASS "$1" 'the revoked password is rejected' && rejecting+=("$1") ;;
  esac
}

# MySQL caches a caching_sha2_password login. The lock hides a stale entry until the next password unlocks the user,
# and a login with that password replaces the entry. The old password must therefore go first. "Locked" proves
# nothing, and a rejection counts only if the new password works right after it.
check_cache() {
  local pause
  for pause in 0 $RETRY_PAUSE; do
    sleep "$pause"
    connect "$1" "$old_password" login
    case $outcome in
      answered) report FAIL "$1" 'the revoked password logs in again after a new one is minted' && return ;;
      rejected) connect "$1" "$password" login ;;
    esac
    case $outcome in
      answered) report PASS "$1" 'the revoked password stays rejected after a new one is minted' && return ;;
      error) break ;;
    esac
  done
  report UNVERIFIED "$1" "cannot check for a cached login: $(describe_error "$log")"
}

clean_up() {
  local code=$? each
  trap '' HUP INT PIPE QUIT TERM
  for each in $(jobs -p); do stop_client "$each"; done
  rm -rf "$folder"
  if $must_revoke && ! revoke; then
    # The options may include a token command, which can hold a secret.
    echo "Run \"kubectl revoke $name\", with the namespace and the cluster or server that you gave this script." >&2
    code=$FAILED
  fi
  exit "$code"
}

main() {
  local i is_revoked=true
  parse_arguments "$@"
  folder=$(mktemp -d "${TMPDIR:-/tmp}/verify-revocation.XXXXXX") || give_up 'cannot create a directory. Set TMPDIR.'
  trap clean_up EXIT
  trap 'exit 129' HUP
  trap 'exit 130' INT
  trap 'exit 131' QUIT
  trap 'exit 141' PIPE
  trap 'exit 143' TERM

  inspect_account
  choose_client
  choose_tls
  write_queries

  echo "Minting a password for $name. The TLS mode is $tls_mode."
  mint
  open_sessions
  echo 'Revoking the password.'
  revoke || is_revoked=false
  for i in "${!addresses[@]}"; do
    [ -z "${sessions[i]:-}" ] || check_address "$i"
  done

  # PostgreSQL has no such cache, and the check would cost another failed login.
  if [[ $family != postgresql && ${#rejecting[@]} -gt 0 ]] && $is_revoked; then
    echo 'Minting a second password, to check for cached logins.'
    old_password=$password
    mint
    for i in "${rejecting[@]}"; do check_cache "$i"; done
    echo 'Revoking the second password.'
    revoke
  fi

  case $result in
    0) echo 'Every address passed.' ;;
    "$FAILED") echo 'The verification failed. Check server.replicas and the privileges of the admin user.' ;;
    *) echo 'The verification is incomplete. Fix the errors above, and run it again.' ;;
  esac
  return "$result"
}

name='' reason='Verifying revocation' wait_time=30s tls_mode='' tls_ca='' ttl_flag=''
may_replace=false must_revoke=false result=0
flags=()
# By the index of an address.
addresses=() hosts=() ports=() tunnels=() sessions=()
# The indexes of the addresses that have rejected the revoked password.
rejecting=()

main "$@"
