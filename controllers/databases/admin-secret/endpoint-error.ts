/**
 * The error for a failure to build an *endpoint*, the address and credentials with which the admin user connects.
 * `specField` refers to a field of the AccountSet's `spec.server` in its message.
 */
import { ExplainedError, fieldAt } from '../../core/message.ts'

/** The AccountSet and its Secrets do not provide usable connection details. The message is safe to show. */
export class EndpointError extends ExplainedError {}

export const specField = (name: string) => fieldAt(`spec.server.${name}`)
