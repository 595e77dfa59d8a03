/** The oldest supported major version of Node. It matches `engines` in package.json. */
const OLDEST = 26

/** Returns an error message if Node is too old. Call it before importing code that needs a newer one. */
export function complaintAboutNode(program: string, node = process.versions.node): string | undefined {
  if (Number.parseInt(node, 10) >= OLDEST) return undefined
  return `error: ${program} needs Node.js ${OLDEST} or newer; "node" on the PATH is ${node}\n`
}
