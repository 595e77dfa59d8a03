# See docs/contributing/releasing.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    # A login shell has the programs of tools.yaml on its PATH.
    shell: bash -leo pipefail {0}

jobs:
  test:
    uses: ./.github/workflows/test.yaml
    with:
      size: full
      soak: true # sets SOAK=1

  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          environment-file: .github/tools.yaml
      - run: sudo apt-get update && sudo apt-get install --yes buildah qemu-user-static
      - run: npm ci --ignore-scripts

      - name: Check the tag and the changelog before any upload
        run: npm run release -- --tag "$GITHUB_REF_NAME"

      - name: Build the images and their SBOMs
        run: >-
          dev/release/image.sh "$RUNNER_TEMP/image"
          --build-arg NODE=docker.io/library/node:26-slim
          --label "org.opencontainers.image.source=https://github.com/$GITHUB_REPOSITORY"
          --label "org.opencontainers.image.revision=$GITHUB_SHA"

      - name: Push and sign the image
        id: image
        env:
          TOKEN: ${{ github.token }}
        run: |
          name=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          buildah manifest push --all --digestfile "$RUNNER_TEMP/digest" mintonce "docker://$name:${GITHUB_REF_NAME#v}"
          digest=$(cat "$RUNNER_TEMP/digest")
          cosign sign --yes --recursive "$name@$digest"
          for sbom in "$RUNNER_TEMP"/image/sbom-*; do
            cosign attest --yes --type spdxjson --predicate "$sbom" "$name@$digest"
          done
          printf 'name=%s\ndigest=%s\n' "$name" "$digest" >>"$GITHUB_OUTPUT"

      - uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8 # v4.2.2
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true

      - name: Build the files, with the image pinned by digest
        env:
          IMAGE: ${{ steps.image.outputs.name }}@${{ steps.image.outputs.digest }}
        run: |
          npm run release -- --repository "$GITHUB_REPOSITORY" --image "$IMAGE"
          cp "$RUNNER_TEMP"/image/sbom-* release/

      - uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8 # v4.2.2
        with:
          subject-path: release/*

      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: gh release create "$GITHUB_REF_NAME" release/* --verify-tag --notes-file release/NOTES.md --prerelease="$PRERELEASE"
