/**
 * The hooks of `npm version`. With `--check`, before anything changes, it requires entries in the changelog.
 * Without, it dates them, and writes the new version wherever the old one names the image, the chart or the package.
 */
import { glob, readFile, writeFile } from 'node:fs/promises'
import { VERSION } from '../../src/version.ts'
import { sectionOf } from './common.ts'

const FILES = [
  'src/version.ts',
  'deploy/image/kustomization.yaml',
  'deploy/charts/mintonce/manifests/*.yaml',
  'examples/knative/pipeline.yaml',
  'README.md',
  'docs/**/*.md',
  '{examples,deploy}/*/README.md',
]
const CHART_FILE = 'deploy/charts/mintonce/Chart.yaml'
const CHART_VERSIONS = /(?<=^version: |^appVersion: ")[^"\n]+/gm
const OLD_VERSION = new RegExp(
  `(?<=mintonce[:-]|newTag: |VERSION = ')${VERSION.replaceAll('.', '\\.')}\\b`,
  'g',
)

async function main(): Promise<void> {
  const changelog = await readFile('CHANGELOG.md', 'utf8')
  sectionOf(changelog, 'Unreleased')
  if (process.argv.includes('--check')) return

  const { version } = JSON.parse(await readFile('package.json', 'utf8'))
  const today = new Date().toISOString().slice(0, 10)
  await writeFile('CHANGELOG.md', changelog.replace('## [Unreleased]', `$&\n\n## [${version}] - ${today}`))
  for await (const file of glob(FILES))
    await writeFile(file, (await readFile(file, 'utf8')).replace(OLD_VERSION, version))
  await writeFile(CHART_FILE, (await readFile(CHART_FILE, 'utf8')).replace(CHART_VERSIONS, version))
}

await main().catch((error: Error) => {
  process.stderr.write(`error: ${error.message}\n`)
  process.exitCode = 1
})
