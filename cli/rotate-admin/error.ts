/** The error for the expected failures of `mintonce rotate-admin`. */
import { ExplainedError } from '../../controllers/core/message.ts'

/** The rotation cannot start or continue. The message is safe to show. */
export class RotationError extends ExplainedError {}
