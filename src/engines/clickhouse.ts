/** Altinity's operator for ClickHouse, 0.25 to 0.27. It does not watch Secrets. */
import { remark } from '../core/finding.ts'
import { own, parseJson } from '../core/json.ts'
import { oncePerObject, read, SECRET_KEY } from '../core/shape.ts'
import { sha256 } from '../formats/sha256.ts'
import { applied, type Engine, pending, type Reference, unknown } from './engine.ts'

const INSTALLATION = { spec: { configuration: { users: Object } } }
const SETTING = /^([^/]+)\/(k8s_secret_(?:env_)?)?password(_sha256_hex|_double_sha1_hex)?$/

const AT_START = 'only when a pod starts'
const RESTART = 'restart the pods whenever you mint or revoke'
const RECONCILE = 'change spec.taskID whenever you mint or revoke'

export const clickhouse: Engine = {
  name: 'clickhouse',
  groups: /^clickhouse\.altinity\.com$/,
  kinds: ['ClickHouseInstallation', 'ClickHouseInstallationTemplate'],

  warnings: ({ format, isTemplated }, isWatched) => [
    format === sha256.name &&
      !isTemplated &&
      !isWatched &&
      remark(
        "if Altinity's operator reads this Secret, the old password works until you restart ClickHouse's pods or, with k8s_secret_password_sha256_hex, change spec.taskID",
      ),
  ],

  references: (object) =>
    Object.entries(read(INSTALLATION, object).spec.configuration.users).flatMap(
      ([field, value]) => readSetting(field, value) ?? [],
    ),

  async judge({ secretName, username, value, isSelfDeclared }, { configMap }) {
    if (!sha256.canonical.test(value)) return []
    const [release] = secretName.split('.')
    const storage = await configMap(`chi-storage-${release}`)
    const live = storage && own(readCompletedUsers(storage), `${username}/password_sha256_hex`)
    if (live === undefined) return []
    const who = `ClickHouseInstallation ${release}`
    if (live === value) return [applied(who, 'has the password; the server follows within a minute')]
    // A value from the environment is recorded as empty, before and after the restart.
    if (live === '') return [unknown('NotReported', `${who} reads the password ${AT_START}: ${RESTART}`)]
    if (!isSelfDeclared) return [pending(who)]
    return [
      pending(who, `has not applied the password yet, and its operator watches no Secrets: ${RECONCILE}`),
    ]
  },
}

/** Reads the user settings that the operator rolled out last, from the data of the ConfigMap in which it keeps them. */
const readCompletedUsers = oncePerObject((data) => {
  const completed = parseJson(read(String, data['status-normalizedCompleted']))
  return read(INSTALLATION, completed).spec.configuration.users
})

/**
 * Returns the reference in a user setting, or undefined if the setting is not for a password. A setting names a Secret
 * by `valueFrom`. Before 0.27.4, one with a prefix can also have the value `[namespace/]name/key`.
 */
function readSetting(field: string, value: unknown): Reference | undefined {
  const [, username, prefix, hash] = SETTING.exec(field) ?? []
  if (username === undefined) return undefined
  const [key = '', name = '', namespace] = read(String, value).split('/').reverse()
  const advice = 'use password_sha256_hex, with the format sha256'
  return {
    field,
    ...(prefix && name
      ? { namespace, name, key }
      : read({ valueFrom: { secretKeyRef: SECRET_KEY } }, value).valueFrom.secretKeyRef),
    username,
    // No format writes a bare double SHA-1.
    takes: hash === '_double_sha1_hex' ? [] : [hash ? sha256.name : 'plaintext'],
    advice,
    warning:
      (username === 'clickhouse_operator' &&
        remark("is for the operator's own user", 'choose another name')) ||
      (prefix === 'k8s_secret_'
        ? remark(
            `gives the user ${username === 'default' ? 'an empty password' : 'the password "default"'} until the Secret has one`,
            `mint first, and ${RECONCILE}`,
          )
        : remark(`is read ${AT_START}`, RESTART)),
  }
}
