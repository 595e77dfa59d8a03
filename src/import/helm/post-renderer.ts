/** A Helm post-renderer that applies patches with kustomize. Helm 4 loads its folder as a plugin, and Helm 3 runs its script. */
import { listPatches } from '../deployment/kustomize.ts'
import type { Patch } from '../deployment/patches.ts'
import { block, fields, textOf } from '../output/yaml.ts'
import type { ReleaseRef } from './releases.ts'

/** For HELM_PLUGINS, so that nothing needs to be installed. */
export const PLUGINS_FOLDER = 'post-renderers'

export const pluginNameOf = ({ namespace, name }: ReleaseRef): string =>
  `${namespace}-${name}`.replaceAll('.', '-')

const SCRIPT = `#!/bin/sh
# Applies the patches in kustomization.yaml to the manifests that Helm has rendered.
set -eu
# The manifests can hold passwords, so only this user can read the temporary folder.
umask 077
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' HUP INT TERM
cat > "$folder/rendered.yaml"
cp "$(dirname "$0")/kustomization.yaml" "$folder"
kubectl kustomize "$folder"
`

/** The files by their paths within the import's folder. */
export function writePostRenderer(
  release: ReleaseRef,
  patches: readonly Patch[],
): ReadonlyMap<string, string> {
  const name = pluginNameOf(release)
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Helm expands this variable
  const runtimeConfig = { platformCommand: [{ command: 'sh', args: ['${HELM_PLUGIN_DIR}/run.sh'] }] }
  const plugin = {
    apiVersion: 'v1',
    type: 'postrenderer/v1',
    name,
    version: '1.0.0',
    runtime: 'subprocess',
    runtimeConfig,
  }
  const kustomization = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    resources: ['rendered.yaml'],
  }
  return new Map([
    [`${PLUGINS_FOLDER}/${name}/plugin.yaml`, textOf(block(plugin))],
    [`${PLUGINS_FOLDER}/${name}/run.sh`, SCRIPT],
    [
      `${PLUGINS_FOLDER}/${name}/kustomization.yaml`,
      textOf([...fields(kustomization), ...listPatches(patches)]),
    ],
  ])
}
