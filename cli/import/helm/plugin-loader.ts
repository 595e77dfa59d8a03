/**
 * Lets Helm 4 use a post-renderer without installing it. A list of folders in HELM_PLUGINS is not enough, because Helm 4.2
 * then finds no downloader plugin, such as helm-secrets.
 */

export const PLUGINS_FOLDER = 'post-renderers'

export const LOADER_FILE = `${PLUGINS_FOLDER}/with-plugins.sh`

export const LOADER_SCRIPT = `#!/bin/sh
# Runs a Helm 4 command with the post-renderers in this folder, in addition to your installed plugins.
set -eu
folder=$(mktemp -d)
# Helm 4 discards the error messages of a post-renderer.
export POST_RENDERER_LOG="$folder/errors.log"
: > "$POST_RENDERER_LOG"
trap 'cat "$POST_RENDERER_LOG" >&2; rm -rf "$folder"' EXIT
trap 'exit 1' HUP INT TERM

installed=$(helm env HELM_PLUGINS)
IFS=:
for parent in "$(dirname "$0")" $installed; do
  for plugin in "$parent"/*/; do
    link="$folder/$(basename "$plugin")"
    if [ -d "$plugin" ] && [ ! -e "$link" ]; then ln -s "$(CDPATH='' cd -- "$plugin" && pwd)" "$link"; fi
  done
done
HELM_PLUGINS="$folder" "$@"
`
