// Plain JavaScript, because an old Node cannot load the TypeScript that would explain the problem.
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `error: mintonce needs Node.js 26 or newer; "node" on the PATH is ${process.versions.node}\n`,
  )
  process.exit(1)
}
