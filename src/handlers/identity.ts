/**
 * Connects the routes to `src/auth/`. The middleware `authenticated` identifies the caller, but does not check their
 * access to the resource: each handler must call `authorize` itself.
 */
import type { Context, MiddlewareHandler } from 'hono'
import { presentedBy } from '../auth/authenticate.ts'
import type { Caller } from '../auth/authenticator.ts'
import { impersonated } from '../auth/impersonation.ts'
import type { Access } from '../core/failure.ts'
import { toHeaderLines } from '../core/headers.ts'
import { type Failed, fail, type Result } from '../core/result.ts'
import { reject } from './answer.ts'
import { afterResponse, type Env } from './context.ts'
import type { Services } from './services.ts'

/**
 * Sets `c.get('caller')` to the user who sent the request, or to the user they impersonate. Rejects the request if that
 * user already has too many in progress.
 */
export const authenticated =
  (services: Services): MiddlewareHandler<Env> =>
  async (c, next) => {
    const caller = await identifyCaller(services, c)
    if (!caller.ok) return reject(c, caller.failure)
    c.set('caller', caller.value)
    return c.env.countFor?.(caller.value.username) === false ? reject(c, { reason: 'overloaded' }) : next()
  }

async function identifyCaller(services: Services, c: Context<Env>): Promise<Result<Caller>> {
  const { headers } = c.req.raw
  const { headerLines = toHeaderLines(headers), clientCertificate } = c.env
  const signal = c.get('signal')
  const caller = await services.authenticate({
    ...presentedBy(headers),
    headers: headerLines,
    ...(clientCertificate === undefined ? {} : { clientCertificate }),
    signal,
    later: afterResponse(c),
  })
  if (!caller.ok) return unlessGone(c, caller)
  if (caller.value.vouchedBy === 'front-proxy') {
    // The proxy would wait for a protocol switch and discard the response, and the password with it.
    if (headers.has('Upgrade') && c.get('verb') !== 'list') {
      return fail({ reason: 'request_malformed', message: 'Upgrade is not supported: leave the header out' })
    }
    // kube-apiserver has already applied impersonation, so any remaining headers are ignored.
    return caller
  }
  const acting = await impersonated(caller.value, headerLines, services.authorize, { signal })
  return acting.ok ? acting : unlessGone(c, acting)
}

/** Runs the access review for a resource of this API. Fails with `forbidden`. */
export async function authorize(
  services: Services,
  c: Context<Env>,
  access: Omit<Access, 'group'>,
): Promise<Result<undefined>> {
  const options = { signal: c.get('signal'), isAskedUpstream: true }
  const allowed = await services.authorize(c.get('caller'), { ...access, group: services.group }, options)
  return allowed.ok ? allowed : unlessGone(c, allowed)
}

/** Replaces the failure with `caller_gone` if the caller has hung up. The Kubernetes API is then not to blame. */
const unlessGone = (c: Context<Env>, failed: Failed): Failed =>
  c.req.raw.signal.aborted ? fail({ reason: 'caller_gone' }) : failed

/** The caller as a credential's history records them. */
export const toAuthor = ({ username, impersonator }: Caller) => ({
  by: username,
  ...(impersonator === undefined ? {} : { impersonator }),
})
