/**
 * Minification removes the license notices of the bundled libraries, and hides their names and versions from SBOM tools
 * and vulnerability scanners. Every artifact therefore ships both in a `third-party` directory.
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

/** Matches the directory of the innermost package. A path may start with the namespace of an esbuild plugin. */
const LIBRARY = /[^:]*node_modules\/(?:@[^/]+\/)?[^/]+/
const LICENSE_FILE = /^((un)?licen[cs]e|copying)/i
const NOTICE_FILE = /^notice/i
const README_LICENSE = /^#+ licen[cs]e\b.*copyright.*/ims
const COPYRIGHT_HEADER = /^\/\/ Copyright .*\n(?:\/\/.*\n)*/m

/** Writes a directory for each library among `inputs`, which are the source files that esbuild reports. */
export async function writeThirdParty(folder: string, inputs: readonly string[]): Promise<void> {
  for (const [library, sources] of Map.groupBy(inputs, (path) => LIBRARY.exec(path)?.[0])) {
    if (library === undefined) continue
    // npm does not pack a directory named node_modules.
    const target = join(folder, ...library.split('node_modules/').slice(1))
    await mkdir(target, { recursive: true })
    await writeFile(join(target, 'package.json'), await describe(library))

    const names = await readdir(library)
    for (const name of names.filter((each) => LICENSE_FILE.test(each) || NOTICE_FILE.test(each)))
      await writeFile(join(target, name), await readFile(join(library, name)))
    if (!names.some((name) => LICENSE_FILE.test(name)))
      await writeFile(join(target, 'LICENSE'), await extractLicense(library, sources))
  }
}

/** Keeps only the fields that identify the library, because the others refer to files that are not shipped. */
async function describe(library: string): Promise<string> {
  const manifest = JSON.parse(await readFile(join(library, 'package.json'), 'utf8'))
  const { name, version, description, license, author, homepage, repository } = manifest
  return `${JSON.stringify({ name, version, description, license, author, homepage, repository }, null, 2)}\n`
}

/** A library without a license file has its notices at the top of its source files, or in its README. */
async function extractLicense(library: string, sources: readonly string[]): Promise<string> {
  const headers = new Set<string>()
  for (const source of sources.filter((path) => path.startsWith(library)).toSorted()) {
    const [header] = COPYRIGHT_HEADER.exec(await readFile(source, 'utf8')) ?? []
    if (header) headers.add(header.replace(/^\/\/ ?/gm, ''))
  }
  if (headers.size > 0) return [...headers].join('\n')

  const readme = (await readdir(library)).find((name) => /^readme/i.test(name))
  const section = readme && README_LICENSE.exec(await readFile(join(library, readme), 'utf8'))?.[0]
  if (section) return section
  throw new Error(
    `${library} is bundled, but no license notice was found in it: add the location of its notice to dev/release/third-party.ts`,
  )
}
