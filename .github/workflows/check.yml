# The steps of .ci/run --all, side by side.
name: check

on:
  push: { branches: [main] }
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: check-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  WRANGLER_SEND_METRICS: "false"

jobs:
  step:
    name: ${{ matrix.step }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      # These suites create network namespaces, mount a disk and change the root directory. Without root they would skip tests.
      NEEDS_ROOT: ${{ startsWith(matrix.step, 'npm run test:') || endsWith(matrix.step, 'route-quality') }}
    strategy:
      fail-fast: false
      matrix:
        step:
          - .ci/only-node npm test
          - npm run check
          - npm run simulate -- --lean --hubs 11 --regions 2 --minutes 2 --faults all
          - npm run simulate -- --kernel --hubs 7 --minutes 2 --faults all
          - npm run simulate -- --profile economy --hubs 9 --minutes 2 --faults all
          - npm run simulate -- --snapshots --hubs 3 --regions 2 --minutes 6 --seeds 3
          - npm run simulate -- --hubs 9 --minutes 2 --faults all --canaries
          - npm run simulate -- --hubs 7 --regions 3 --minutes 2 --faults all --single-active
          - npm run simulate -- --seed 5 --group 20 --minutes 1 --faults crash,silent-death,eviction,pause
          - npm run simulate -- --hubs 4 --regions 3 --minutes 2 --faults all --dns
          - npm run simulate -- --hubs 3 --regions 2 --minutes 2 --exactly --faults overload,lost-alarm,late-alarm --seeds 5
          - npm run simulate -- --operator --hubs 3 --regions 2 --minutes 2 --clusters 0 --clients 0 --seeds 10
          - npm run simulate -- --programs --hubs 4 --regions 3 --minutes 2 --seeds 3
          - npm run simulate -- --histories --lean --seeds 3
          - npm run bench -- --quick scale --only=simulated
          - npm run bench -- --quick surges --callers=edge,route,local --processes=1
          - npm run test:long
          - npm run test:planet
          - npm run test:package
          - npm run deploy:check
          - npm run test:extra
          - npm run bench -- --quick route-quality
          - npm run bench -- --quick edge sites load overload
          - npm run bench -- --quick scale --only=workerd
          - npm run bench -- --quick mirror
          - npm run bench -- --quick scale --only=heap,growth
          - npm run test:install
          - npm run test:interop
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        # The tests of released storage check out the released commits.
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - run: npm ci --no-audit --no-fund
      - if: matrix.step == 'npm run test:planet' || matrix.step == 'npm run test:extra' || startsWith(matrix.step, 'npm run bench')
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends prometheus zsh fish wrk
      - if: matrix.step == 'npm run test:install' || matrix.step == 'npm run test:interop'
        run: |
          conda create -y -q -p "$RUNNER_TEMP/mamba" --override-channels -c conda-forge micromamba
          sudo --preserve-env env "HOME=$HOME" "PATH=$PATH:$RUNNER_TEMP/mamba/bin" test/interop/install
      - if: env.NEEDS_ROOT == 'false'
        run: ${{ matrix.step }}
      - if: env.NEEDS_ROOT == 'true'
        run: sudo --preserve-env env "HOME=$HOME" "PATH=$PATH" ${{ matrix.step }}
