import { ExplainedError, fieldAt } from '../../core/message.ts'

/** The AccountSet and its Secrets do not provide usable connection details. The message is safe to show. */
export class EndpointError extends ExplainedError {}

export const specField = (name: string) => fieldAt(`spec.server.${name}`)
