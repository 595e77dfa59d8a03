import { cp, mkdir, realpath, rm, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { VERSION } from '../../src/version.ts'
import { ROOT, run, scratchFolder } from './common.ts'

/** The image that the kustomize base names. */
export const IMAGE = `ghcr.io/mintonce/mintonce:${VERSION}`

export const CHART = join(ROOT, 'deploy/charts/mintonce')

/** A kustomization, followed by its components. */
export const VARIANTS = {
  standalone: ['deploy/standalone'],
  cozystack: ['deploy/standalone', 'deploy/standalone/credential-templates'],
  knative: ['knative/standalone'],
  platform: ['deploy/platform'],
  'platform-cert-manager': ['deploy/apiserver'],
  'platform-knative': ['knative'],
}

/** Each is installed beside one of the variants. */
const ADDITIONS = {
  logins: ['deploy/logins'],
  'logins-knative': ['knative/logins'],
  operator: ['deploy/operator'],
  monitoring: ['deploy/monitoring'],
  'monitoring-knative': ['knative/monitoring'],
}

const INSTALL_FILES = { ...VARIANTS, ...ADDITIONS }

/** `rotate-admin` needs the names of an AccountSet and its Secret, so it has no install file. */
export const CHART_MANIFESTS = { ...INSTALL_FILES, 'rotate-admin': ['deploy/rotate-admin'] }

async function render(parts: readonly string[], image: string): Promise<string> {
  await using scratch = await scratchFolder()
  // kustomize accepts only relative paths, and resolves them from the real path of the overlay.
  const overlay = await realpath(scratch.path)
  const [base, ...components] = parts.map((part) => relative(overlay, join(ROOT, part)))
  await writeFile(join(overlay, 'kustomization.yaml'), JSON.stringify({ resources: [base], components }))
  return (await run('kubectl', ['kustomize', overlay])).replaceAll(IMAGE, image)
}

/** Replaces the `manifests` directory of a chart, and returns what it has rendered. */
export async function writeChartManifests(chart: string, image: string) {
  const rendered = []
  for (const [name, parts] of Object.entries(CHART_MANIFESTS))
    rendered.push({ name, parts, yaml: await render(parts, image) })

  const folder = join(chart, 'manifests')
  await rm(folder, { recursive: true, force: true })
  await mkdir(folder)
  for (const { name, parts, yaml } of rendered) {
    const header = `# Generated from ${parts.join(' and ')} by "npm run chart". Do not edit.\n`
    await writeFile(join(folder, `${name}.yaml`), header + yaml)
  }
  return rendered
}

/** Writes the install files and the Helm chart into `out`, an absolute path. */
export async function writeManifests(out: string, image: string): Promise<void> {
  await using scratch = await scratchFolder()
  const chart = join(scratch.path, 'chart')
  await cp(CHART, chart, { recursive: true })
  const rendered = await writeChartManifests(chart, image)

  await mkdir(out, { recursive: true })
  for (const { name, parts, yaml } of rendered.filter(({ name }) => name in INSTALL_FILES)) {
    const file = join(out, name === 'standalone' ? 'install' : `install-${name}`)
    // One apply registers the webhooks before any pod runs, so they must not fail closed yet.
    const hasWebhooks = /^webhooks:/m.test(yaml)
    await writeFile(`${file}.yaml`, hasWebhooks ? await render([...parts, 'deploy/fail-open'], image) : yaml)
    if (hasWebhooks) await writeFile(`${file}-fail-closed.yaml`, yaml)
  }

  await run('helm', ['package', chart], scratch.path)
  // Helm and npm give their archives the same name.
  await cp(join(scratch.path, `mintonce-${VERSION}.tgz`), join(out, 'mintonce-chart.tgz'))
}
