#!/usr/bin/env bash
# Builds the image for each architecture into buildah's manifest list "mintonce", and writes an SBOM for each.
set -euo pipefail

out=${1:?usage: dev/release/image.sh FOLDER [ARGUMENTS OF buildah build]}
shift
mkdir -p "$out"

buildah manifest create mintonce
for arch in ${ARCHITECTURES:-amd64 arm64}; do
  image=localhost/mintonce-$arch
  buildah build --platform "linux/$arch" --tag "$image" "$@" .
  buildah manifest add mintonce "containers-storage:$image"
  buildah push --disable-compression "$image" "oci:$out/$arch"
  SYFT_CHECK_FOR_APP_UPDATE=false syft scan "oci-dir:$out/$arch" --source-name mintonce --output "spdx-json=$out/sbom-$arch.spdx.json"
done
