import { cp, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { VERSION } from '../../src/version.ts'
import { ROOT, run, scratchFolder } from './common.ts'

/** The image that the kustomize base names. */
export const IMAGE = `ghcr.io/mintonce/mintonce:${VERSION}`

/** A kustomization, followed by its components. */
export const VARIANTS = {
  standalone: ['deploy/standalone'],
  cozystack: ['deploy/standalone', 'deploy/standalone/credential-templates'],
  knative: ['knative/standalone'],
  platform: ['deploy/apiserver', 'deploy/self-signed'],
  'platform-cert-manager': ['deploy/apiserver'],
  'platform-knative': ['knative'],
}

/** Each is installed beside one of the variants. */
const ADDITIONS = {
  logins: 'deploy/logins',
  'logins-knative': 'knative/logins',
  operator: 'deploy/operator',
  monitoring: 'deploy/monitoring',
}

/** Writes the install files and the Helm chart into `out`, an absolute path. */
export async function writeManifests(out: string, image: string): Promise<void> {
  await using scratch = await scratchFolder()
  const chart = join(scratch.path, 'chart')
  await cp(join(import.meta.dirname, 'chart'), chart, { recursive: true })
  for (const name of ['deploy', 'knative'])
    await cp(join(ROOT, name), join(scratch.path, name), { recursive: true })
  for (const folder of [out, join(chart, 'manifests')]) await mkdir(folder, { recursive: true })

  async function render([base, ...components]: readonly string[]): Promise<string> {
    await writeFile(
      join(scratch.path, 'kustomization.yaml'),
      JSON.stringify({ resources: [base], components }),
    )
    return (await run('kubectl', ['kustomize', scratch.path])).replaceAll(IMAGE, image)
  }

  for (const [variant, parts] of Object.entries(VARIANTS)) {
    const file = join(out, variant === 'standalone' ? 'install' : `install-${variant}`)
    const manifests = await render(parts)
    await writeFile(join(chart, `manifests/${variant}.yaml`), manifests)
    // One apply registers the webhooks before any pod runs, so they must not fail closed yet.
    const hasWebhooks = /^webhooks:/m.test(manifests)
    await writeFile(`${file}.yaml`, hasWebhooks ? await render([...parts, 'deploy/fail-open']) : manifests)
    if (hasWebhooks) await writeFile(`${file}-fail-closed.yaml`, manifests)
  }

  for (const [name, folder] of Object.entries(ADDITIONS)) {
    const manifests = await render([folder])
    await writeFile(join(chart, `manifests/${name}.yaml`), manifests)
    await writeFile(join(out, `install-${name}.yaml`), manifests)
  }

  // It needs the names of an AccountSet and its Secret, so it has no install file.
  await writeFile(join(chart, 'manifests/rotate-admin.yaml'), await render(['deploy/rotate-admin']))

  await run('helm', ['package', chart, '--version', VERSION, '--app-version', VERSION], scratch.path)
  // Helm and npm give their archives the same name.
  await cp(join(scratch.path, `mintonce-${VERSION}.tgz`), join(out, 'mintonce-chart.tgz'))
}
