# Searches for protocol bugs, and a count of the cost, that take too long for every change. Each night's simulations use new seeds.
name: search

on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: search

jobs:
  search:
    name: ${{ matrix.step }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        step:
          - npm run mutants
          - npm run explore
          - npm run explore:catalog -- --seed "$(date +%j)000000" --long 1000000
          - sudo --preserve-env env "HOME=$HOME" "PATH=$PATH" npm run test:cost
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 12 --minutes 3 --faults all
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 11 --regions 2 --minutes 3 --faults all --lean
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 9 --minutes 3 --faults all --profile economy
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 6 --minutes 3 --faults months
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 7 --regions 3 --minutes 3 --single-active
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 6 --minutes 3 --faults all --canaries
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 20 --jobs 4 --hubs 3 --regions 2 --minutes 10 --faults none --outages
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 4 --regions 3 --faults all --dns
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 100 --jobs 4 --hubs 3 --regions 2 --minutes 2 --clusters 0 --clients 0 --operator
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 4 --regions 3 --minutes 2 --programs
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 3 --regions 2 --minutes 6 --snapshots
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 7 --regions 2 --minutes 3 --faults all --nodes
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 7 --minutes 3 --faults all --kernel
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --group 7 --minutes 3 --faults all
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 20 --jobs 4 --hubs 6 --regions 5 --minutes 3 --faults none --demand 0.7
          - npm run simulate -- --seed "$(date +%y%m%d)000" --seeds 500 --jobs 4 --histories --lean
          - npm run simulate -- --seed "$(date +%y%m%d)000" --seeds 200 --jobs 4 --histories --slow
          - npm run simulate -- --seed "$(date +%y%m%d)00" --seeds 40 --jobs 4 --hubs 6 --minutes 2 --faults old-version,storage-loss
          - npm run simulate -- --seed "$(date +%y%m%d)000" --seeds 100 --jobs 4 --turnover --lean
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - run: npm ci --no-audit --no-fund
      - run: ${{ matrix.step }}
