/**
 * Handles mint and revoke requests in four steps: `admit` authorizes the request and finds the account,
 * `replacePassword` writes the Secret (`credentials/write/issue.ts`), `awaitEngine` waits for the engine if the caller
 * has asked for that, and `respond` builds the response. The middleware of these two routes is at the end of the file.
 */
import type { Context, Handler, MiddlewareHandler } from 'hono'
import { textAt } from '../core/json.ts'
import { ACCOUNT_SET_LABEL } from '../core/labels.ts'
import { isNotice, messageOf, type Warning } from '../core/notice.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { timeLimit } from '../core/time-limit.ts'
import { type Account, secretWithRules, type Target, type UseCheck } from '../credentials/account.ts'
import { grantTtl } from '../credentials/expiry/ttl.ts'
import { readAccount } from '../credentials/find/find-account.ts'
import { credentialNamedBy } from '../credentials/naming.ts'
import { readAccess } from '../credentials/secret/access.ts'
import { readAddress } from '../credentials/secret/address.ts'
import { readTls } from '../credentials/secret/tls.ts'
import { readTunnel } from '../credentials/secret/tunnel.ts'
import { recheckBlock } from '../credentials/team/check-block.ts'
import { chooseMember } from '../credentials/team/choose-member.ts'
import { readPerson } from '../credentials/team/secrets.ts'
import type { WaitResult } from '../credentials/view/wait.ts'
import { type IssueOptions, type IssueResult, issue } from '../credentials/write/issue.ts'
import { issueInSlot } from '../credentials/write/issue-in-slot.ts'
import type { Applied } from '../engines/applied.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { json, reject, warningHeaders } from './answer.ts'
import { readBody } from './body.ts'
import { afterResponse, type Env, readSearchParams } from './context.ts'
import { type CredentialRequest, parseCredentialRequest } from './credential-request.ts'
import { deferredEmitter, immediateEmitter } from './emit.ts'
import { authorize, toAuthor } from './identity.ts'
import {
  checkIfUsed,
  checkLostMembers,
  checkRevoke,
  explainWait,
  type RevokeCheck,
  warnOfSlotsInUse,
  warnOfTeamMint,
  warnOfTeamRevoke,
} from './issue-warnings.ts'
import { timeout } from './middleware.ts'
import { parseTarget } from './params.ts'
import { API_VERSION, type Services } from './services.ts'

type Operation = IssueOptions['operation']

/** Handles `POST …/credentials/{name}/mint`. */
export const mint = (services: Services) => issueHandler(services, 'Mint')

/** Handles `POST …/credentials/{name}/revoke`. */
export const revoke = (services: Services) => issueHandler(services, 'Revoke')

/** A request that the access review has allowed, and the account that it names. */
interface Admitted {
  readonly operation: Operation
  readonly target: Target
  readonly request: CredentialRequest
  readonly account: Account
}

/** The result of the write. */
interface Written extends IssueResult, Pick<UseCheck, 'noEffect'> {}

/** What the handler has learned from the engine after the write. */
interface Findings extends Partial<RevokeCheck> {
  /** The Applied condition. Only set if the caller has asked to wait, or if the write certainly has no effect. */
  readonly applied?: Applied
}

const NOTHING_TO_APPLY: Applied = {
  type: 'Applied',
  status: 'True',
  reason: 'Applied',
  message: 'you have no password in this team, so nothing had to change',
}

const notReferenced = (message: string): Applied => ({
  type: 'Applied',
  status: 'False',
  reason: 'NotReferenced',
  message,
})

const issueHandler =
  (services: Services, operation: Operation): Handler<Env> =>
  async (c) => {
    const startedAt = services.deps.now()
    const admitted = await admit(services, c, operation)
    if (!admitted.ok) return reject(c, admitted.failure)

    const written = await replacePassword(services, c, admitted.value)
    const issued = await withholdIfBlocked(services, c, admitted.value, written, startedAt)
    if (!issued.ok) return reject(c, issued.failure)

    const { dryRun, waitMs } = admitted.value.request
    const { secret, hadNothingToRevoke, noEffect } = issued.value
    const answer = (findings?: Findings) => respond(services, admitted.value, issued.value, findings)
    if (dryRun) return answer()
    if (hadNothingToRevoke) {
      const check = await checkLostMembers(services, secret, c.get('writeSignal'))
      return answer(waitMs ? { applied: check.blocker ?? NOTHING_TO_APPLY } : check)
    }
    if (noEffect) return answer({ applied: notReferenced(noEffect) })
    if (!waitMs && operation === 'Revoke')
      return answer(await checkRevoke(services.engines, secret, c.get('writeSignal')))
    if (!waitMs) return answer()

    // The process may be killed during the wait, so the log line comes first.
    c.get('logNow')(201)
    const waited = await awaitEngine(services, c, secret, startedAt + waitMs)
    return answer(explainWait(operation, waited))
  }

/** Reads the request. Then runs the access review and the reads of the account in parallel. */
async function admit(services: Services, c: Context<Env>, operation: Operation): Promise<Result<Admitted>> {
  const parsed = parseTarget(c.req.param('namespace'), c.req.param('credential'))
  if (!parsed.ok) return parsed
  const target = parsed.value
  const isRevoke = operation === 'Revoke'
  const request = await readRequest(c, target, isRevoke)
  // No time is left. Further calls would fail and blame the API server.
  if (!request.ok && request.failure.reason === 'caller_gone') return request

  const subresource = operation.toLowerCase()
  const signal = c.get('signal')
  const read = ({ preconditions: { id }, isParallel }: CredentialRequest) => {
    const choice = { person: c.get('caller').username, id, isParallel, isMint: !isRevoke, signal }
    const resolveTeam = (secret: StoredSecret | undefined) => chooseMember(services, secret, choice)
    return readAccount(services, target, { signal, isRevoke, resolveTeam })
  }
  const [allowed, findAccount] = await Promise.all([
    authorize(services, c, { verb: 'create', resource: 'credentials', subresource, ...target }),
    request.ok ? read(request.value) : async () => request,
  ])
  if (c.req.raw.signal.aborted) return fail({ reason: 'caller_gone' })
  // Nothing that was read may be used or revealed until the review has allowed the request.
  if (!allowed.ok) return allowed
  if (!request.ok) return request
  addLogFields(c, { dryRun: request.value.dryRun || undefined, reason: request.value.reason })

  const account = await findAccount()
  if (!account.ok) return account
  c.set('kind', account.value.application?.kind)
  const access = isRevoke ? undefined : readAccess(secretWithRules(account.value))
  addLogFields(c, { username: account.value.member?.username, access })
  return ok({ operation, target, request: request.value, account: account.value })
}

async function replacePassword(
  services: Services,
  c: Context<Env>,
  { operation, target, request, account }: Admitted,
): Promise<Result<Written>> {
  const { kube, deps, expiry, engines } = services
  const { dryRun, preconditions, consent, expirationSeconds, reason, waitMs, isParallel } = request
  const signal = c.get('signal')
  const ttl =
    operation === 'Mint'
      ? await grantTtl(expiry, target, account, { requested: expirationSeconds, signal })
      : ok(undefined)
  if (!ttl.ok) return ttl

  // The process may be killed during a wait, so the Event must not wait for the response.
  const createEmitter = waitMs ? immediateEmitter : deferredEmitter
  const emit = createEmitter(services, afterResponse(c))
  const options = {
    operation,
    ttlSeconds: ttl.value,
    preconditions,
    reason,
    ...consent,
    dryRun,
    ...toAuthor(c.get('caller')),
    signal,
    writeSignal: c.get('writeSignal'),
  }
  const write = isParallel ? issueInSlot : issue
  const [written, { suspicions, noEffect }, ofSlots] = await Promise.all([
    write({ kube, deps, engines, emit }, target, account, options),
    checkIfUsed(account, options.writeSignal),
    warnOfSlotsInUse(kube, account, options),
  ])
  if (!written.ok) return written
  // After a lost race, this is not the slot that was chosen first.
  if (isParallel) addLogFields(c, { username: written.value.username })
  const warnings = [...written.value.warnings, ...suspicions, ...(noEffect ? [noEffect] : []), ...ofSlots]
  const issued = ok({ ...written.value, warnings, ...(noEffect && { noEffect }) })
  if (dryRun || issued.value.hadNothingToRevoke) return issued

  const { secret, issuedAt, expiresAt } = issued.value
  // An expiry, or a revocation by somebody else, names a member's own Credential instead of the team.
  const own = account.member && credentialNamedBy(secret.metadata.name)
  addLogFields(c, { account: own, expiresAt, noEffect })
  engines.written({ namespace: target.namespace, secretName: secret.metadata.name, at: issuedAt })
  return issued
}

/** Turns a team member's new password into a failure if they may have been blocked since the request started. */
async function withholdIfBlocked(
  services: Services,
  c: Context<Env>,
  { account: { member } }: Admitted,
  written: Result<Written>,
  startedAt: number,
): Promise<Result<Written>> {
  if (!member || !written.ok || written.value.password === undefined) return written
  const allowed = await recheckBlock(services, member, startedAt, { signal: c.get('writeSignal') })
  return allowed.ok ? written : allowed
}

const addLogFields = (c: Context<Env>, fields: object): void =>
  c.set('logFields', { ...c.get('logFields'), ...fields })

function warnOfTeam({ operation, target, request, account: { member } }: Admitted): readonly Warning[] {
  if (!member) return []
  if (operation === 'Mint') return warnOfTeamMint(member)
  // With an id, the caller means one password, and not the whole team.
  return request.dryRun || request.preconditions.id ? [] : warnOfTeamRevoke(member, target)
}

function respond(
  { group }: Services,
  admitted: Admitted,
  issued: Written,
  findings: Findings = {},
): Response {
  const { operation, target, request, account } = admitted
  const { applied, blocker, report } = findings
  const { username, password, id, issuedAt, expiresAt, secret } = issued
  const stored = readPerson(secret)
  const isApplied = applied?.status === 'True'
  const all = [...request.warnings, ...issued.warnings, ...(findings.warnings ?? []), ...warnOfTeam(admitted)]
  if (applied && !isApplied && !issued.noEffect)
    all.push({ reason: 'NotApplied', message: `stored, but not known to be applied: ${applied.message}` })
  const warnings = all.map(messageOf)
  const notices = all.filter(isNotice)
  const body = {
    apiVersion: `${group}/${API_VERSION}`,
    kind: 'CredentialRequest',
    metadata: { name: target.name, namespace: target.namespace },
    status: {
      username,
      password,
      issuedAt,
      expiresAt,
      id,
      address: readAddress(secret),
      accountSet: textAt(secret.metadata.labels, ACCOUNT_SET_LABEL),
      tls: readTls(secret).tls,
      // Only the team's Secret has it, because a tunnel is opened before the person's Secret exists.
      tunnel: readTunnel(account.member?.teamSecret ?? secret).tunnel,
      person: account.member?.person ?? stored?.person,
      slot: stored?.slot,
      ...(operation === 'Revoke' && {
        format: account.format.name,
        clientHost: report?.clientHost,
        keepsSessions: report?.keepsSessions,
        hasUnlistedReplicas: report?.hasUnlistedReplicas,
        isRemoved: report?.isRemoved,
        unchanged: issued.hadNothingToRevoke,
      }),
      ...(applied && { applied: isApplied, conditions: [applied] }),
      // This omits `applied: false`, which would stop `mintonce rotate --leaked` before it requests a new password.
      ...(blocker && { conditions: [blocker] }),
      ...(warnings.length > 0 && { warnings }),
      ...(notices.length > 0 && { notices }),
    },
  }
  return json(body, 201, warningHeaders(warnings))
}

/**
 * Waits for the engine to apply the write, at most until the time `until`. The wait ends early if the caller hangs up,
 * or if the process is stopping, so that the password is not lost.
 */
function awaitEngine(
  services: Services,
  c: Context<Env>,
  written: StoredSecret,
  until: number,
): Promise<WaitResult> {
  const { stopping } = c.env
  const { signal, abort } = timeLimit(Math.max(0, until - services.deps.now()), stopping)
  c.req.raw.signal.addEventListener('abort', abort)
  if (c.req.raw.signal.aborted) abort()
  return services.wait(written, { user: c.get('caller').username, until, signal, stopping }).finally(abort)
}

async function readRequest(
  c: Context<Env>,
  target: Target,
  isRevoke: boolean,
): Promise<Result<CredentialRequest>> {
  const body = await readBody(c)
  if (!body.ok) return body
  const apiVersion = `${c.get('group')}/${API_VERSION}`
  return parseCredentialRequest(readSearchParams(c), body.value, { apiVersion, isRevoke, ...target })
}

/** Sets the times by which the write must start and end. A caller who hangs up prevents a write, but never interrupts one. */
export const writeTimeouts =
  ({ writeByMs, deadlineMs }: Services): MiddlewareHandler<Env> =>
  (c, next) => {
    const { signal, clear } = timeLimit(deadlineMs)
    c.set('writeSignal', signal)
    return timeout(writeByMs)(c, next).finally(clear)
  }

/**
 * The headers that a mint or revoke request must not have. They let a proxy repeat the request, which mints again, or
 * they ask for a condition that would be silently ignored.
 */
const REJECTED_HEADERS = [
  'Idempotency-Key',
  'X-Idempotency-Key',
  'If-Match',
  'If-None-Match',
  'If-Modified-Since',
  'If-Unmodified-Since',
]

/** Rejects a request that has one of the `REJECTED_HEADERS`. */
export const noRetries: MiddlewareHandler<Env> = async (c, next) => {
  const sent = REJECTED_HEADERS.find((name) => c.req.raw.headers.has(name))
  if (sent === undefined) return next()
  return reject(c, {
    reason: 'request_malformed',
    message: `${sent} is not supported: every mint request generates a new password; send spec.preconditions in the body instead`,
  })
}
