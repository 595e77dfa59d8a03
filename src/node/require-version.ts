/**
 * Exits with a message if this version of Node is too old. Entry points import this file first, because an older Node
 * would start, and fail only when it handles a request.
 */
import { complaintAboutNode } from './node-version.ts'

const complaint = complaintAboutNode('mintonce')
if (complaint !== undefined) {
  process.stderr.write(complaint)
  process.exit(1)
}
