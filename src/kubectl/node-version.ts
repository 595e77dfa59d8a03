/** The oldest supported version of Node. It matches `engines` in package.json. */
const OLDEST = { major: 24, minor: 9 }

/** Returns an error message if Node is too old. Call it before importing code that needs a newer one. */
export function complaintAboutNode(program: string, node = process.versions.node): string | undefined {
  const [major = 0, minor = 0] = node.split('.').map(Number)
  if (major > OLDEST.major || (major === OLDEST.major && minor >= OLDEST.minor)) return undefined
  return `error: ${program} needs Node.js ${OLDEST.major}.${OLDEST.minor} or newer; "node" on the PATH is ${node}\n`
}
