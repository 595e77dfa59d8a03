/**
 * The Hono app with the routes of the admission webhooks for HelmReleases. `src/node/admission.ts` serves it on a
 * separate port, and `hosted-admission.ts` serves it on the API's port, behind `requireToken`.
 */
import type { Hono, MiddlewareHandler } from 'hono'
import { presentedBy } from '../../../auth/authenticate.ts'
import { unauthenticated } from '../../../auth/authenticator.ts'
import { isOneOf } from '../../../core/same-secret.ts'
import { reject } from '../../../handlers/answer.ts'
import type { Env } from '../../../handlers/context.ts'
import { countAs, createBaseApp } from '../../../handlers/middleware.ts'
import type { PlatformServices } from '../../services.ts'
import { mutating, reviewTimeout, validating } from './admission.ts'

/**
 * The admission webhooks. By default, kube-apiserver calls webhooks without credentials. Omit `authenticate` only on a
 * separate port, where access can be restricted in other ways.
 */
export const createAdmissionApp = (
  services: PlatformServices,
  authenticate: MiddlewareHandler<Env> = (_, next) => next(),
): Hono<Env> =>
  createBaseApp(services)
    .post('/admission/validate', countAs('admission'), authenticate, reviewTimeout, validating(services))
    .post('/admission/mutate', countAs('admission'), authenticate, reviewTimeout, mutating(services))

const TOKEN_HINT =
  'the admission kubeconfig of kube-apiserver must have a token from MINTONCE_ADMISSION_TOKENS for the host and port of this webhook'

/** Rejects a request without one of these bearer tokens, before the body is parsed or Kubernetes is called. */
export const requireToken =
  ({ deps }: PlatformServices, tokens: readonly string[]): MiddlewareHandler<Env> =>
  async (c, next) => {
    const { token } = presentedBy(c.req.raw.headers)
    if (token !== undefined && (await isOneOf(tokens, token))) return next()
    const why = token === undefined ? 'no bearer token' : 'the token is not an admission token'
    const { failure } = unauthenticated(why, TOKEN_HINT)
    // If the webhook fails open, the author of the release sees no error.
    deps.log('info', 'admission', { code: 401, failure })
    return reject(c, failure)
  }
