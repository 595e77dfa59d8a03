import type { Failure } from '../../../src/core/failure.ts'

export const GROUP = 'core.cozystack.io'
export const NAME = 'postgres-orders.web'

/** A failure, the code that it gets, and part of its message. */
const row = <R extends Failure['reason']>(reason: R, code: number, says: string | RegExp, fields = {}) => ({
  failure: { reason, ...fields } as Extract<Failure, { reason: R }>,
  code,
  says,
})

const [name, release, secret, call] = [NAME, 'postgres-orders', `${NAME}.account`, 'get Secret']
const causes = [{ reason: 'FieldValueInvalid', field: 'spec.x', message: 'is wrong' }]
const quota = { reason: 'kube_quota_exceeded', quota: 'few' }
const access = { verb: 'list', group: GROUP, resource: 'credentials' }
const definition = { definition: 'pg', field: 'spec.x' }

export const kubeTable = [
  row('kube_conflict', 500, 'conflict'),
  row('kube_exists', 500, 'AlreadyExists'),
  row('kube_absent', 500, 'not find'),
  row('kube_forbidden', 500, /get Secret.*ClusterRole/, { call }),
  row('kube_quota_exceeded', 500, 'quota few', quota),
  row('kube_namespace_terminating', 500, 'acme is being terminated', { namespace: 'acme' }),
  row('kube_immutable', 500, 'immutable'),
  row('kube_invalid', 400, /list Secrets.*continue/, { call: 'list Secrets' }),
  row('kube_expired', 410, 'start the list again'),
  row('kube_overloaded', 429, 'overloaded', { retryAfterSeconds: 7 }),
  row('kube_unauthenticated', 500, 'credentials of the mint service'),
  row('kube_not_served', 500, /flux\/v2.*not installed/, { groupVersion: 'flux/v2' }),
  ...[302, 500, 504].map((code) => row('kube_error', 500, call, { call, code })),
  ...[502, 503].map((code) => row('kube_error', 503, `code ${code}`, { call, code })),
  row('kube_error', 503, 'webhook "a.example.org" failed', { call, code: 500, webhook: 'a.example.org' }),
  row('kube_unreachable', 503, 'cannot be reached', { call, why: 'ECONNREFUSED', sent: false }),
  row('kube_timeout', 504, /in time.*get Secret/, { call }),
]

export const table = [
  row('overloaded', 429, 'nothing was done, try again'),
  row('request_malformed', 400, /^not JSON$/, { message: 'not JSON' }),
  row('request_invalid', 422, `CredentialRequest.${GROUP} "${name}" is invalid: spec.x`, { name, causes }),
  row('media_type_unsupported', 415, 'text/html', { contentType: 'text/html' }),
  row('not_acceptable', 406, 'application/json'),
  row('body_too_large', 413, '65536 bytes', { maxBytes: 65_536 }),
  row('route_unknown', 404, 'could not find the requested resource'),
  row('method_not_allowed', 405, 'no PUT', { allow: ['GET'], message: 'no PUT' }),
  row('caller_gone', 504, 'nothing was written'),
  row('unauthenticated', 401, /^Unauthorized: log in$/, { why: 'private', hint: 'log in' }),
  row('issuer_unavailable', 503, /^(?!.*private).*idp/, { issuer: 'https://idp.example', why: 'private' }),
  row('forbidden', 403, 'User "a \\"b\\"" cannot list', { user: 'a "b"', access }),
  row('impersonation_unknown', 403, '"impersonate-x" is not one of', { header: 'impersonate-x' }),
  row('person_blocked', 403, /^User "jane" was blocked .* "db" by "li" at noon: .* ConfigMap b$/, {
    name,
    person: 'jane',
    namespace: 'db',
    configMap: 'b',
    by: 'li',
    at: 'noon',
  }),
  row('password_withheld', 500, /withheld.*mint again$/, { name }),
  row('credential_not_found', 404, `"${name}" not found: undeclared`, { name, why: 'undeclared' }),
  row('account_invalid', 422, 'spec.x: is wrong', { name, causes }),
  row('accounts_collide', 409, '"we b" and "we_b"', { name, usernames: ['we b', 'we_b'] }),
  row('release_terminating', 409, 'being deleted', { name, release }),
  row('credential_changed', 409, /^gone$/, { name, message: 'gone', fields: ['uid'] }),
  row('password_replaced', 409, 'already been revoked or replaced', { name, id: '3c682e2dca891b9d' }),
  row('no_free_slot', 429, /because it is full: nothing was stored/, { name, why: 'it is full' }),
  row('delivery_mismatch', 409, /^add it$/, { name, message: 'add it' }),
  row('end_date_passed', 422, /^nothing was minted.* ended at noon: .*notAfter/, { name, notAfter: 'noon' }),
  row('expiry_unavailable', 422, /^nothing was minted.*: no tick$/, { name, why: 'no tick' }),
  row('secret_foreign', 409, 'left alone: wrong type; delete it', { name, secret, why: 'wrong type' }),
  row('secret_terminating', 409, 'being deleted: try again', { name, secret }),
  row('secret_immutable', 409, 'immutable: delete it', { name, secret }),
  row('release_not_found', 404, `helmreleases.${GROUP} "${release}" not found`, { release }),
  row('sync_refused', 409, 'not fully synced: resource quota "few"', { release, cause: quota }),
  row('sync_refused', 409, 'sync again', { release, cause: { reason: 'kube_conflict' } }),
  row('projection_not_found', 404, 'tenantprojections.internal.cozystack.io', { name }),
  row('anchor_refused', 409, /not published: .*immutable/, { name, cause: { reason: 'kube_immutable' } }),
  row('definition_wrong', 500, '"pg" is wrong: spec.x: unknown', { ...definition, problem: 'unknown' }),
  row('definitions_ambiguous', 500, 'Postgres: a, b', { kind: 'Postgres', definitions: ['a', 'b'] }),
  row('webhook_failed', 500, 'failed calling webhook "spec.x"', { ...definition, why: 'answered 302' }),
  row('value_not_canonical', 500, /bcrypt.*nothing was written/, { format: 'bcrypt' }),
  row('write_refused', 409, 'had already deleted', { name, cause: quota, leftoverDeleted: true }),
  row('value_altered', 500, /changed the value.*mint again/, { name, secret, dryRun: false }),
  row('value_altered', 500, /would change.*nothing was stored/, { name, secret, dryRun: true }),
  row('outcome_unknown', 500, 'may have been replaced; mint again', { name, leftoverDeleted: false }),
  row('outcome_unknown', 500, 'Secret of an earlier release', { name, leftoverDeleted: true }),
]
