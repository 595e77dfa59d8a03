/**
 * The plugins' calls to the mint service. They wrap `mintonce/client`, print each warning of the server once, and turn
 * a failure into an exit code and the lines to print.
 */

import { reasonOf } from '../../src/client/applied.ts'
import { send } from '../../src/client/call.ts'
import {
  type Answer,
  type Client,
  type Credential,
  type CredentialList,
  createClient,
  type FailureCode,
  type GetOptions,
  type Issued,
  type IssueOptions,
} from '../../src/client/client.ts'
import type { Exchange, PlainRequest } from '../../src/client/exchange.ts'
import { readPages } from '../../src/client/pages.ts'
import type { NoticeReason } from '../../src/core/notice.ts'
import { visible } from '../../src/core/text.ts'
import { type Attempt, chooseExit, EXIT, type Exit, KubectlError } from './exit-codes.ts'
import type { PluginVerb } from './flags.ts'
import { BASE_URL } from './kubectl.ts'
import type { Transport } from './transport.ts'
import { type Waited, type WaitOptions, waitUntilApplied } from './wait.ts'

export type Called<T> = { readonly ok: true; readonly value: T } | Failed

interface Failed extends Exit {
  readonly ok: false
  /** The HTTP status, if the server rejected the call. */
  readonly status?: number | undefined
  readonly failureCode?: FailureCode | undefined
}

export type Calls = ReturnType<typeof createCalls>

const PAGE = 500
const DRY_RUN_ATTEMPTS = 3

/** The warnings that say nothing about whether the revoked password still works. */
const HARMLESS_NOTICES: readonly NoticeReason[] = ['OwnPasswordOnly', 'NoPasswordInTeam', 'LoginLockout']

/**
 * Creates the API calls for one Credential and its namespace. Each failure includes its exit code and message. The
 * warnings with a reason in `hiddenNotices` are not printed.
 */
export function createCalls(
  attempt: Attempt,
  mintService: Transport,
  say: (line: string) => void,
  hiddenNotices: readonly NoticeReason[] = [],
) {
  const { group, namespace, name } = attempt
  const address = { namespace, name }
  const warned = new Set<string>()
  let hasWarned = false

  function warn(warning: string, reason: NoticeReason | undefined): void {
    // The caller reports the blocker of a revocation, so that it follows the result.
    const isHidden = reason && (reason === 'NotApplied' || hiddenNotices.includes(reason))
    if (isHidden || warned.has(warning)) return
    say(`Warning: ${visible(warning)}`)
    warned.add(warning)
    hasWarned ||= !reason || !HARMLESS_NOTICES.includes(reason)
  }

  async function call<T>(
    kind: Partial<Attempt>,
    limitMs: number | undefined,
    ask: (client: Client, exchange: Exchange) => Promise<Answer<T>>,
    findReason?: (warning: string, value: T) => NoticeReason | undefined,
  ): Promise<Called<T>> {
    // The client discards the messages of errors that it does not know, so keep kubectl's here.
    let kubectlError: KubectlError | undefined
    const exchange = (request: PlainRequest) =>
      mintService.exchange(request, limitMs).catch((error: unknown) => {
        if (error instanceof KubectlError) kubectlError = error
        throw error
      })
    const answer = await ask(createClient({ baseUrl: BASE_URL, exchange, group }), exchange)
    for (const warning of answer.warnings)
      warn(warning, answer.ok ? findReason?.(warning, answer.value) : undefined)
    if (answer.ok) return answer
    const { code: status, failureCode } = answer.failure.kind === 'status' ? answer.failure : {}
    return {
      ok: false,
      status,
      failureCode,
      ...chooseExit(kubectlError ?? answer.failure, { ...attempt, ...kind }),
    }
  }

  /**
   * Mints or revokes. Even a dry run conflicts with a write by a parallel command, but unlike a real request, it is safe
   * to repeat.
   */
  async function issue(
    verb: PluginVerb,
    options: IssueOptions,
    limitMs: number | undefined,
  ): Promise<Called<Issued>> {
    const { dryRun = false, preconditions } = options
    const attempts = dryRun && preconditions === undefined ? DRY_RUN_ATTEMPTS : 1
    for (let sent = 1; ; sent++) {
      const ask = (client: Client) => client[verb](address, options)
      const answer = await call({ verb, dryRun }, limitMs, ask, reasonOf)
      if (answer.ok || answer.code !== EXIT.conflict || sent === attempts) return answer
    }
  }

  return {
    /** Whether a warning from the server may mean that the password still works. */
    hasWarned: (): boolean => hasWarned,
    async get(limitMs: number | undefined, options?: GetOptions): Promise<Called<Credential>> {
      // Like a dry run, a read stores nothing.
      const read = await call({ dryRun: true }, limitMs, (client) => client.get(address, options))
      // The default hint applies only to minting and revoking.
      return read.ok || read.code !== EXIT.forbidden ? read : { ...read, lines: read.lines.slice(0, 1) }
    },
    /** Lists the Credentials of the namespace, or of all namespaces, and reads every page. */
    async list(
      allNamespaces: boolean,
      limitMs: number | undefined,
      labelSelector?: string,
    ): Promise<Called<readonly Credential[]>> {
      const apiVersion = `${group}/v1alpha1`
      const url = `${BASE_URL}/apis/${apiVersion}${allNamespaces ? '' : `/namespaces/${namespace}`}/credentials`
      const items: Credential[] = []
      const last = await readPages(items, (next) => {
        const query = { labelSelector, limit: PAGE, continue: next }
        return call({ dryRun: true }, limitMs, (_client, exchange) =>
          send<CredentialList>(exchange, undefined, { url, apiVersion, kind: 'CredentialList', query }),
        )
      })
      if (last.ok) return { ok: true, value: items }
      const hint = `RBAC has to allow "list" on "credentials" in ${group}, as the ClusterRole mintonce:view does.`
      return last.status === 403 ? { ...last, lines: [...last.lines.slice(0, 1), hint] } : last
    },
    issue,
    wait(issued: Issued, waitMs: number, signal?: AbortSignal, options?: WaitOptions): Promise<Waited> {
      const path = `/apis/${group}/v1alpha1/namespaces/${namespace}/credentials?watch=1&fieldSelector=metadata.name=${name}`
      const { get } = createClient({ baseUrl: BASE_URL, exchange: mintService.exchange, group })
      // A watch of the team's name shows only the ordinary account.
      const watch = issued.status.slot ? undefined : mintService.watch?.bind(mintService, path)
      const reader = { get, watch }
      // A crash would exit with 1, which means that nothing was changed.
      const notUnderstood = { code: EXIT.notReported, but: "the server's response was not understood" }
      return waitUntilApplied(reader, issued, waitMs, signal, options).catch(() => notUnderstood)
    },
  }
}
