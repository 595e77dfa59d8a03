/** Tells a user who has given no `--server` that the cluster has no APIService, and how to call the mint service. */
import { type Exchange, isOk } from '../../../src/client/exchange.ts'
import { at, listAt, parseJson, textAt } from '../../../src/core/json.ts'
import { shellWord } from '../../../src/core/text.ts'
import { BASE_URL } from '../kubectl.ts'
import { DIRECT_GROUP } from './options.ts'

/** The command that has failed. */
export interface Invocation {
  /** The program and its arguments. */
  readonly words: readonly string[]
  readonly group: string
}

const KNATIVE = 'serving.knative.dev'
const SHIPPED_URL = 'http://mintonce.mintonce.svc.cluster.local'
const TIMEOUT_MS = 5000

/**
 * Notes whether a response suggests that the API is not served. kube-apiserver checks permissions first, so it responds
 * with 403 instead of 404 if a Role names only the other API group.
 */
export function noticeMissingApi<Args extends unknown[], Answer extends { readonly status: number }>(
  send: (...args: Args) => Promise<Answer>,
) {
  let wasServed = false
  let wasRejected = false
  return {
    async send(...args: Args): Promise<Answer> {
      const response = await send(...args)
      wasServed ||= isOk(response)
      wasRejected ||= response.status === 403 || response.status === 404
      return response
    },
    mayBeMissing: (): boolean => wasRejected && !wasServed,
  }
}

/**
 * Returns advice on calling the mint service directly, if the cluster has Knative Serving and does not serve the API
 * group. Never rejects.
 */
export async function adviseOnKnative(
  exchange: Exchange,
  invocation: Invocation,
): Promise<readonly string[]> {
  const groups = listAt((await read(exchange, 'apis')).body, 'groups').map((group) => textAt(group, 'name'))
  if (!groups.includes(KNATIVE) || groups.includes(invocation.group)) return []
  const { status, body } = await read(exchange, `apis/${KNATIVE}/v1/namespaces/mintonce/services/mintonce`)
  if (status === 404) return []
  const situation =
    status === 200
      ? 'mintonce runs on Knative in this cluster, without an APIService.'
      : 'This cluster has no APIService for mintonce, which probably runs on Knative.'
  return [
    `${situation} Call it directly, with a ServiceAccount that has the permission in place of SERVICE_ACCOUNT and NAMESPACE:`,
    `  ${toDirectCommand(invocation, body)}`,
    'For a token from your identity provider, see docs/mint-service/running-on-knative.md.',
  ]
}

/**
 * Rewrites the failed command to use `--server` and `--token-command`. `service` is the Knative Service. If it could
 * not be read, the command uses the values of the shipped manifests.
 */
function toDirectCommand({ words }: Invocation, service: unknown): string {
  const exposed = textAt(service, 'status', 'url')
  const url = exposed?.startsWith('https:')
    ? exposed
    : (textAt(service, 'status', 'address', 'url') ?? SHIPPED_URL)
  const [audience = 'mintonce'] = settingOf(service, 'MINTONCE_AUDIENCES')?.match(/[^\s,]+/g) ?? []
  const group = settingOf(service, 'MINTONCE_API_GROUP') ?? DIRECT_GROUP
  const token = `kubectl create token SERVICE_ACCOUNT -n NAMESPACE --audience ${shellWord(audience)}`
  const end = words.includes('--') ? words.indexOf('--') : words.length
  return [
    ...(group === DIRECT_GROUP ? [] : [`MINTONCE_API_GROUP=${shellWord(group)}`]),
    ...words.slice(0, end).map(shellWord),
    `--server ${shellWord(url)} --token-command ${shellWord([token, ...findClusterFlags(words.slice(0, end))].join(' '))}`,
    ...words.slice(end).map(shellWord),
  ].join(' ')
}

/** Returns the `--kubeconfig` and `--context` flags of a command, because the token must come from the same cluster. */
const findClusterFlags = (words: readonly string[]): readonly string[] =>
  words.flatMap((word, index) => {
    const [, name, joined] = /^--(kubeconfig|context)(?:=(.*))?$/s.exec(word) ?? []
    const value = joined ?? words[index + 1]
    return name && value && !value.startsWith('-') ? shellWord(`--${name}=${value}`) : []
  })

function settingOf(service: unknown, name: string): string | undefined {
  const containers = listAt(at(service, 'spec', 'template'), 'spec', 'containers')
  const variables = containers.flatMap((container) => listAt(container, 'env'))
  return textAt(
    variables.findLast((variable) => textAt(variable, 'name') === name),
    'value',
  )
}

async function read(exchange: Exchange, path: string): Promise<{ status?: number; body?: unknown }> {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const response = await exchange({ method: 'GET', url: `${BASE_URL}/${path}`, signal })
    return { status: response.status, body: isOk(response) ? parseJson(response.text) : undefined }
  } catch {
    return {}
  }
}
