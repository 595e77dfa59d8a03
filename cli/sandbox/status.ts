/** The sandbox's errors, with the codes and reasons of kube-apiserver. `server.ts` turns them into responses. */
import type { Json } from '../../src/core/json.ts'

/** An API error. It is thrown where it is detected and returned as a `metav1.Status`. */
export class StatusError extends Error {
  readonly status: Json & { readonly code: number }

  constructor(code: number, reason: string, message: string, more: Json = {}) {
    super(message)
    this.status = {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message,
      reason,
      code,
      ...more,
    }
  }
}

/** A resource, and an object of it unless `name` is empty. */
interface Named {
  readonly type: { readonly group: string; readonly plural: string }
  readonly name: string
}

function about({ type, name }: Named, code: number, reason: string, what: string, causes?: readonly Json[]) {
  const { group, plural } = type
  const details = { name: name || undefined, group: group || undefined, kind: plural, causes }
  return new StatusError(code, reason, `${plural}${group && `.${group}`}${name && ` "${name}"`} ${what}`, {
    details,
  })
}

export const badRequest = (message: string): StatusError => new StatusError(400, 'BadRequest', message)

export const forbidden = (named: Named, why: string, causes?: readonly Json[]): StatusError =>
  about(named, 403, 'Forbidden', `is forbidden: ${why}`, causes)

export const notFound = (named: Named): StatusError => about(named, 404, 'NotFound', 'not found')

export const alreadyExists = (named: Named): StatusError =>
  about(named, 409, 'AlreadyExists', 'already exists')

export const conflict = (named: Named): StatusError => about(named, 409, 'Conflict', 'has been modified')

export const unsupportedMediaType = (mediaType: string): StatusError =>
  new StatusError(415, 'UnsupportedMediaType', `the sandbox does not read ${mediaType} here`)

export const invalid = (kind: string, name: string, field: string, message: string): StatusError =>
  new StatusError(422, 'Invalid', `${kind} "${name}" is invalid: ${field}: ${message}`, {
    details: { name, kind, causes: [{ field, message }] },
  })
