import { parseJson, textAt } from '../core/json.ts'
import { sha256 } from '../formats/sha256.ts'
import { applied, type Engine, pending } from './engine.ts'

/** Altinity's operator keeps the configuration that it rolled out last in a ConfigMap. The server reloads it within a minute. */
export const clickhouse: Engine = {
  name: 'clickhouse',
  async judge({ secretName, username, value }, { configMap }) {
    if (!sha256.canonical.test(value)) return []
    const [release] = secretName.split('.')
    const completed = parseJson(
      textAt(await configMap(`chi-storage-${release}`), 'status-normalizedCompleted') ?? '{}',
    )
    const live = textAt(completed, 'spec', 'configuration', 'users', `${username}/password_sha256_hex`)
    if (live === undefined) return []
    const who = `ClickHouseInstallation ${release}`
    return [
      live === value
        ? { ...applied(who), message: `${who} has the password; the server follows within a minute` }
        : pending(who),
    ]
  },
}
