/** Writes the generator's input into site/input. */
import { cp, glob, mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { convertPage, fileOnSite, ROOT, readSource, SOURCES } from './pages.ts'

const INPUT = join(ROOT, 'site/input')

async function write(path: string, text: string): Promise<void> {
  const file = join(INPUT, path)
  await mkdir(dirname(file), { recursive: true })
  await writeFile(file, text)
}

await rm(INPUT, { recursive: true, force: true })
for (const source of SOURCES) await write(fileOnSite(source), convertPage(source, readSource(source)))
for await (const image of glob('docs/**/*.png', { cwd: ROOT }))
  await cp(join(ROOT, image), join(INPUT, image))
await cp(
  join(ROOT, 'site/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js'),
  join(INPUT, 'public/mermaid.js'),
)
