/**
 * Changes the `root` password of a MariaDB release for the conversion's job, by running the `mariadb` client in the
 * primary pod. The "pending" password is the new one (`pending.ts`), and the "known" ones are those that may still
 * work.
 */
import { textAt } from '../../../src/core/json.ts'
import { ok, type Result } from '../../../src/core/result.ts'
import { mysqlNative } from '../../../src/formats/mysql-native.ts'
import type { HelmRelease, OwnerReference } from '../../../src/k8s/objects.ts'
import type { ExecAnswer, Pod } from '../conversion-kube.ts'
import type { JobServices } from '../services.ts'

/** mariadb-operator's pod labels (`pkg/builder/labels`). The MariaDB is named after the release. */
const selectorOf = (release: string): string =>
  `app.kubernetes.io/name=mariadb,app.kubernetes.io/instance=${release}`
const ROLE_LABEL = 'k8s.mariadb.com/role'
const CONTAINER = 'mariadb'

/**
 * Runs the image's client over the local socket. The first line of stdin is the quoted password, and the rest
 * is SQL. Shell builtins pipe the password to the client as an option file, so it never appears in a command
 * line, the environment or on disk.
 */
const SCRIPT = `IFS= read -r given || exit 64
exec 4<&0
printf '[client]\\npassword=%s\\n' "$given" | {
  exec 3<&0 0<&4 4<&-
  exec mariadb --defaults-extra-file=/dev/fd/3 --user=root --connect-timeout=10 --batch --skip-column-names
}`

/** The only command that the job's admission policy allows. */
export const CLIENT_COMMAND: readonly string[] = ['sh', '-c', SCRIPT]

const LOGIN = 'SELECT CURRENT_USER();'
/** The expected output of `LOGIN`. It proves that the server answered, which exit code 0 alone does not. */
const LOGGED_IN = /^root@\S+\s*$/

/**
 * Returns the SQL that changes every `root` that has a password, for any host. The engine's logs can see only the hash.
 */
const alterTo = (hash: string): string => `SET @alter = (
  SELECT CONCAT('ALTER USER ', GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host), ' IDENTIFIED BY PASSWORD ''${hash}'''))
  FROM mysql.global_priv
  WHERE User = 'root' AND COALESCE(JSON_VALUE(Priv, '$.authentication_string'), '') NOT IN ('', 'invalid')
);
EXECUTE IMMEDIATE @alter;`

/**
 * Runs `ALTER USER` on the primary, logging in with the first known password that works. Idempotent. Returns
 * undefined once the engine accepts the pending password, or else a reason that contains no password.
 */
export async function changeMariadbRoot(
  { conversionKube, exec, deps }: JobServices,
  { metadata: { namespace = '', name } }: HelmRelease,
  pending: string,
  known: Iterable<string>,
): Promise<Result<string | undefined>> {
  const pods = await conversionKube.listPods(namespace, selectorOf(name))
  if (!pods.ok) return pods
  const pod = primaryOf(pods.value.filter((each) => !each.metadata.deletionTimestamp && isMember(each, name)))
  if (pod === undefined) return ok('the database does not have exactly one primary pod')
  const target = { namespace, pod, container: CONTAINER, command: CLIENT_COMMAND }
  const run = async (password: string, sql: string, expected?: RegExp) => {
    // End with \q, because older exec protocols cannot close stdin.
    const answer = await exec(target, `${quoted(password)}\n${sql}\n\\q\n`)
    return answer.ok ? ok(problemOf(answer.value, expected)) : answer
  }

  const before = await run(pending, LOGIN, LOGGED_IN)
  if (!isDenied(before)) return before
  const hash = await mysqlNative.derive({ username: 'root', password: pending }, deps)
  let ifDenied = 'the database accepts neither the password in the Secret nor the pending one'
  for (const password of known) {
    const altered = await run(password, alterTo(hash))
    if (isDenied(altered)) continue
    if (!altered.ok || altered.value !== undefined) return altered
    ifDenied = 'the database rejects the new password'
    break
  }
  // Check even if every known password was denied: another run may have changed it first.
  const after = await run(pending, LOGIN, LOGGED_IN)
  return isDenied(after) ? ok(ifDenied) : after
}

const DENIED = 'access denied'

const isDenied = (problem: Result<string | undefined>): boolean => problem.ok && problem.value === DENIED

/**
 * Describes why the client failed, or returns undefined on success. Reports the error's number but not its message,
 * which may quote a statement.
 */
function problemOf({ exitCode, stdout, stderr }: ExecAnswer, expected?: RegExp): string | undefined {
  if (exitCode === 0) {
    return expected?.test(stdout) === false ? 'the mariadb client printed unexpected output' : undefined
  }
  const [, number, state] = /^ERROR (\d+) \((\w{5})\)/m.exec(stderr) ?? []
  // Class 28 of SQLSTATE: invalid authorization.
  if (state === '28000') return DENIED
  return `its client failed with exit code ${exitCode}${number === undefined ? '' : `, error ${number}`}`
}

/**
 * Whether the pod belongs to the MariaDB's StatefulSet. Labels are not enough, because anyone who can label a
 * pod would receive the password.
 */
function isMember({ metadata: { name, ownerReferences } }: Pod, release: string): boolean {
  const isNumbered = name.startsWith(`${release}-`) && /^\d+$/.test(name.slice(release.length + 1))
  const owners = Array.isArray(ownerReferences) ? ownerReferences : []
  return isNumbered && owners.some((owner) => owner.controller === true && isStatefulSet(owner, release))
}

const isStatefulSet = (owner: OwnerReference, name: string): boolean =>
  owner.apiVersion === 'apps/v1' && owner.kind === 'StatefulSet' && owner.name === name

/**
 * Returns the name of the only primary pod. If no pod has a role label, a single pod counts as the primary:
 * mariadb-operator sets the label once a pod is ready, and a standalone pod may not have it.
 */
function primaryOf(pods: readonly Pod[]): string | undefined {
  const roleOf = ({ metadata }: Pod) => textAt(metadata.labels, ROLE_LABEL)
  const primaries = pods.filter((pod) => roleOf(pod) === 'primary')
  const [pod, second] = primaries.length > 0 || pods.some((each) => roleOf(each)) ? primaries : pods
  return second === undefined ? pod?.metadata.name : undefined
}

const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '"': '\\"',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\b': '\\b',
}

/** Quotes a value for a MariaDB option file. */
const quoted = (text: string): string =>
  `"${Array.from(text, (character) => ESCAPES[character] ?? character).join('')}"`
