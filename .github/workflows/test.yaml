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

# A new commit cancels the run of its pull request.
concurrency:
  group: test-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

defaults:
  run:
    # A login shell has the programs of tools.yaml on its PATH.
    shell: bash -leo pipefail {0}

env:
  SIZE: ${{ github.event_name == 'schedule' && 'full' || inputs.size || 'usual' }}

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: docker.io/library/node:26-bookworm
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The bundled libraries are devDependencies.
      - run: npm audit --package-lock-only --include=dev --audit-level=high

  list-jobs:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(grep -o '^[a-z]\S*' ".ci/jobs/$SIZE" | jq -cnR '[inputs] | unique')" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.job }}
    needs: list-jobs
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list-jobs.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.soak && 360 || 90 }}
    # The tests install Debian 12's packages, and the test node needs root with its own namespaces and cgroups.
    container:
      image: docker.io/library/node:26-bookworm
      options: --privileged --cgroupns=host --shm-size=8g --init
    env:
      JOB: ${{ matrix.job }}
      SOAK: ${{ inputs.soak && '1' || '' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The tests build the released commits.
          fetch-depth: 0
      - name: Cache npm packages
        uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: ~/.npm
          key: npm-${{ hashFiles('package-lock.json') }}
          restore-keys: npm-
      # Only what takes minutes to build. The downloads of all jobs would exceed the repository's cache limit.
      - name: Cache compiled programs and released builds
        uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: |
            ~/.cache/mintonce/go-*
            ~/.cache/mintonce/release-*
          key: builds-${{ env.SIZE }}-${{ matrix.job }}-${{ hashFiles('test/support/tools/go/**', 'test/support/tools/releases.ts') }}
          restore-keys: builds-${{ env.SIZE }}-${{ matrix.job }}-
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          environment-file: .github/tools.yaml
          # The tests look for it on the PATH.
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: apt-get update && apt-get install --yes --no-install-recommends jq
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --system --add safe.directory '*'
      - run: npm ci
      - run: .ci/run "$SIZE" "$JOB"
      - name: Upload the logs
        if: failure() || cancelled()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: logs-${{ matrix.job }}
          path: ci-logs
          retention-days: 14

  # The only job with Docker, kind and the public images. The runner has its other programs, but an older Node.js.
  quick-start:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
      - name: Run the main steps of the quick start
        run: |
          awk '/^## / { section = $0 } /^<!-- / { id = $3 } /^```/ { isCommand = /sh$/; next }
            isCommand && (section == "## Prerequisites" || id ~ /^#tutorial-(install|deploy|start|psql|rotate)$/)' \
            docs/getting-started/quick-start.md >"$RUNNER_TEMP/quick-start.sh"
          bash -euxo pipefail "$RUNNER_TEMP/quick-start.sh" | tee "$RUNNER_TEMP/output"
      - name: Check the users of the application and of the person
        run: |
          grep -Fx 'web-a|app_owner' "$RUNNER_TEMP/output"
          grep -Fx 'web-b|app_owner' "$RUNNER_TEMP/output"
          grep _analysts_ "$RUNNER_TEMP/output"
      - name: Collect the logs
        if: failure() || cancelled()
        run: |
          kind export logs "$RUNNER_TEMP/logs"
          bin/mintonce doctor
      - name: Upload the logs
        if: failure() || cancelled()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: logs-quick-start
          path: ${{ runner.temp }}/logs
          retention-days: 14
