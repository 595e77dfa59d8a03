/** A Helm post-renderer that applies patches with kustomize. Helm 4 loads its folder as a plugin, and Helm 3 runs its script. */

import { WORKLOAD_KINDS } from '../../../src/k8s/pods/kinds.ts'
import { isCreatedAnew } from '../cluster/workloads.ts'
import {
  listPatches,
  MISSING_CONTAINER_ADVICE,
  type TargetedPatch,
  withTarget,
} from '../deployment/kustomize.ts'
import type { Patch } from '../deployment/patches.ts'
import { block, fields, textOf } from '../output/yaml.ts'
import { readAppliedPatches, withAnnotation } from './applied-patches.ts'
import { toHookPattern } from './hook-names.ts'
import { LOADER_FILE, LOADER_SCRIPT, PLUGINS_FOLDER } from './plugin-loader.ts'
import type { FullRelease, ReleaseRef } from './releases.ts'

export const pluginNameOf = ({ namespace, name }: ReleaseRef): string =>
  `${namespace}-${name}`.replaceAll('.', '-')

export const scriptOf = (release: ReleaseRef): string => `${PLUGINS_FOLDER}/${pluginNameOf(release)}/run.sh`

export const toTargetedPatches = (
  release: FullRelease,
  patches: readonly Patch[],
): readonly TargetedPatch[] =>
  patches.map((patch) =>
    withTarget(patch, isCreatedAnew(patch.workload) ? toHookPattern(patch.workload, release) : undefined),
  )

/** Whether these patches, or those of an earlier import, change a hook. Helm 3 does not pass hooks to a post-renderer. */
export const needsHelm4 = (release: FullRelease, patches: readonly Patch[]): boolean =>
  patches.some(({ workload }) => workload.isHook) ||
  readAppliedPatches({ ...release, manifest: release.hooks }).length > 0

const REQUIRE_HELM_4 = `if [ -z "\${HELM_PLUGIN_DIR:-}" ]; then
  echo 'This post-renderer patches hooks, which Helm 3 does not pass to it. Use Helm 4.' >&2
  exit 1
fi
`

const PATCHED_KINDS = WORKLOAD_KINDS.filter((each) => each.import === 'patch' || each.import === 'patchHook')

const writeScript = (guard: string): string => String.raw`#!/bin/sh
# Applies the patches in kustomization.yaml to the manifests that Helm has rendered.
if [ -n "$POST_RENDERER_LOG" ]; then exec 2>> "$POST_RENDERER_LOG"; fi
set -eu
${guard}
# The manifests can hold passwords, so only this user can read the temporary folder.
umask 077
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' HUP INT TERM
cp "$(dirname "$0")/kustomization.yaml" "$folder"
: > "$folder/workloads.yaml"

# Only workloads go through kustomize. It requires a name, so one with only a generateName gets a temporary one.
WORKLOADS="$folder/workloads.yaml" awk '
  function flush() {
    if (!isOther && prefix != "" && !hasName)
      sub(/\nmetadata: *\n/, "&  name: " prefix "unnamed" NR "x\n", document)
    if (isOther) printf "---%s", document
    else printf "---%s", document > ENVIRON["WORKLOADS"]
    document = "\n"; prefix = ""; isOther = hasName = inMetadata = 0
  }
  BEGIN { document = "\n" }
  /^---( |$)/ { flush(); next }
  /^[a-z]/ { inMetadata = /^metadata:/ }
  /^kind:/ { isOther = !/[ "\047](${PATCHED_KINDS.map(({ kind }) => kind).join('|')})([^A-Za-z]|$)/ }
  inMetadata && /^  name:/ { hasName = 1 }
  inMetadata && /^  generateName:/ { prefix = $2; gsub(/["\047]/, "", prefix) }
  { document = document $0 "\n" }
  END { flush() }
'
if ! kubectl kustomize "$folder" > "$folder/patched.yaml"; then
  echo "Cannot apply $(cd -P "$(dirname "$0")" && pwd)/kustomization.yaml." >&2
  echo '${MISSING_CONTAINER_ADVICE}' >&2
  exit 1
fi
echo ---
sed '/^  name: .*unnamed[0-9]*x$/d' "$folder/patched.yaml"
`

/**
 * Returns the files of the post-renderer, by their paths within the import's folder. Its kustomization lists the
 * patches of earlier imports before the new ones.
 */
export function writePostRenderer(
  release: FullRelease,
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
    resources: ['workloads.yaml'],
  }
  const all = [...readAppliedPatches(release), ...toTargetedPatches(release, patches)].map(withAnnotation)
  return new Map([
    [LOADER_FILE, LOADER_SCRIPT],
    [`${PLUGINS_FOLDER}/${name}/plugin.yaml`, textOf(block(plugin))],
    [scriptOf(release), writeScript(needsHelm4(release, patches) ? REQUIRE_HELM_4 : '')],
    [`${PLUGINS_FOLDER}/${name}/kustomization.yaml`, textOf([...fields(kustomization), ...listPatches(all)])],
  ])
}
