# A push or a pull request gets the usual run. The full one runs every night, and before a release. See docs/contributing/testing.md.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      size:
        description: The size of the run
        type: choice
        options: [full, usual]
  workflow_call:
    inputs:
      size:
        description: The size of the run, usual or full
        type: string
        default: usual
      soak:
        description: Repeat things more often (SOAK=1)
        type: boolean
        default: false

permissions:
  contents: read

defaults:
  run:
    # A login shell has the programs of tools.yaml on its PATH.
    shell: bash -leo pipefail {0}

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: docker.io/library/node:24-bookworm
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The bundled libraries are devDependencies.
      - run: npm audit --package-lock-only --include=dev --audit-level=high

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The tests install Debian 12's packages, and the test node needs root with its own namespaces and cgroups.
    container:
      image: docker.io/library/node:24-bookworm
      options: --privileged --cgroupns=host --shm-size=8g --init
    env:
      SIZE: ${{ github.event_name == 'schedule' && 'full' || inputs.size || 'usual' }}
      SOAK: ${{ inputs.soak && '1' || '' }}
      # The modules under test may ask for a newer Go than conda-forge has.
      GOTOOLCHAIN: auto
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The tests build the released commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          environment-file: .github/tools.yaml
          # The tests look for it on the PATH.
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: apt-get update && apt-get install --yes --no-install-recommends python3-venv
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --system --add safe.directory '*'
      - run: .ci/run "$SIZE"
