import { complaintAboutNode } from '../kubectl/node-version.ts'

// Entry points import this first. An older Node would start, and fail only when it handles a request.
const complaint = complaintAboutNode('mintonce')
if (complaint !== undefined) {
  process.stderr.write(complaint)
  process.exit(1)
}
