# The suites that need no root. .ci/run runs all of them.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      soak:
        description: Run the tests at their full sizes (docs/testing.md)
        type: boolean
        default: false

permissions:
  contents: read

defaults:
  run:
    # A login shell has the programs of tools.yaml on its PATH.
    shell: bash -leo pipefail {0}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        suite: [test, "test:processes", "test:released-builds", "test:control-plane", "test:newest-control-plane"]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # test:released-builds builds the released commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          environment-file: .github/tools.yaml
      - run: npm ci
      # The modules under test may ask for a newer Go than conda-forge has.
      - run: GOTOOLCHAIN=auto npm run ${{ matrix.suite }}
        env:
          SOAK: ${{ inputs.soak && '1' || '' }}
