/** Writes the generator's input into site/input. */
import { cp, mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { convertPage, fileOnSite, ROOT, readSource, SOURCES } from './pages.ts'

const INPUT = join(ROOT, 'site/input')

await rm(INPUT, { recursive: true, force: true })
for (const source of SOURCES) {
  const file = join(INPUT, fileOnSite(source))
  await mkdir(dirname(file), { recursive: true })
  await writeFile(file, convertPage(source, readSource(source)))
}
await cp(join(ROOT, 'docs/images'), join(INPUT, 'docs/images'), { recursive: true })
await cp(
  join(ROOT, 'site/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js'),
  join(INPUT, 'public/mermaid.js'),
)
