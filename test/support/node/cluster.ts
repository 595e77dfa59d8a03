/** The cluster that `KUBECONFIG` names. Everything goes through its API server, so the pods' network need not be reachable. */

import { setTimeout as sleep } from 'node:timers/promises'
import { type Anything, APPLY_INPUT, toDocuments } from '../kube.ts'
import { command, succeed } from '../processes/command.ts'
import { reportRetry } from '../vitest/retries.ts'
import { readDirectly } from './read.ts'

export const TENANT = 'tenant-acme'
export const CREDENTIALS = `/apis/credentials.cozystack.io/v1alpha1/namespaces/${TENANT}/credentials`

/** `line` is split at spaces; `more` is not. Throws when kubectl fails. */
export const kubectl = (line: string, ...more: readonly string[]): Promise<string> =>
  succeed('kubectl', [...line.split(' '), ...more])

/** kubectl takes the lines that cannot be read directly, and words the errors. */
export const get = async (line: string): Promise<Anything> =>
  (await readDirectly(line)) ?? JSON.parse(await kubectl(`get ${line} -o json`))

export const patch = (line: string, change: object): Promise<string> =>
  kubectl(`patch ${line} --type=merge -p`, JSON.stringify(change))

/** Applies YAML or objects, and returns the warnings. */
export async function apply(
  manifests: string | readonly object[],
  ...more: readonly string[]
): Promise<string> {
  const { code, stderr } = await command('kubectl', [...APPLY_INPUT, ...more], {
    stdin: toDocuments(manifests),
  })
  if (code !== 0) throw new Error(`kubectl apply: ${stderr}`)
  return stderr
}

/** Waits for an asynchronous state: repeats `attempt` until it no longer throws, for three minutes at most. */
export async function retry<T>(attempt: () => Promise<T>, pauseMs = 700): Promise<T> {
  const deadline = performance.now() + 180_000
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > deadline) throw error
      await sleep(pauseMs)
    }
  }
}

/** Like `retry`, for an action that should succeed the first time. CI's summary lists each failed attempt. */
export const retryAndReport = <T>(attempt: () => Promise<T>): Promise<T> =>
  retry(() =>
    attempt().catch((error: unknown) => {
      reportRetry(String(error))
      throw error
    }),
  )

export const rolledOut = (namespace: string): Promise<string> =>
  kubectl(`-n ${namespace} rollout status deployment --timeout=5m`)

const issue = async (path: string): Promise<string> =>
  JSON.parse(
    await succeed('kubectl', ['create', '--raw', `${CREDENTIALS}/${path}`, '-f', '-'], { stdin: '{}' }),
  ).status.password

export const mint = (credential: string) => issue(`${credential}/mint`)
export const revoke = (credential: string) => issue(`${credential}/revoke`)

export const secretValue = async (name: string, key = 'password'): Promise<string> =>
  atob((await get(`-n ${TENANT} secret ${name}`)).data[key])

/** Runs a command in a container of the pod in `toolbox.yaml`. */
export const inToolbox = (container: 'node' | 'psql', ...args: readonly string[]): Promise<string> =>
  kubectl(`-n toolbox exec toolbox -c ${container} --`, ...args)

/** Logs in to a PostgreSQL, by default the application "orders", from another pod. Returns what the statement prints, or the error. */
export function psql(
  user: string,
  password: string,
  { sql = 'select current_user', options = '', release = 'postgres-orders' } = {},
): Promise<string> {
  const connection = `host=${release}-rw.${TENANT}.svc dbname=app user=${user} connect_timeout=10 ${options}`
  return inToolbox('psql', 'env', `PGPASSWORD=${password}`, 'psql', connection, '-qAtc', sql).then(
    (printed) => printed.trim(),
    String,
  )
}

/** Waits until PostgreSQL accepts the password. */
export const logsIn = (user: string, password: string): Promise<void> =>
  retry(async () => {
    const answer = await psql(user, password)
    if (answer !== user) throw new Error(answer)
  })

export const passwordsIn = (output: string): readonly string[] =>
  output.match(/(?<="password":")\w{32}/g) ?? []
