// Plain JavaScript, because an old Node cannot load the TypeScript that would explain the problem.
if (process.versions.node.localeCompare('24.9', 'en', { numeric: true }) < 0) {
  process.stderr.write(
    `error: mintonce needs Node.js 24.9 or newer; "node" on the PATH is ${process.versions.node}\n`,
  )
  process.exit(1)
}
