# Updates the federation of infra/topologies/planet.yaml on a tag, or by hand. Each region is an environment of the repository, with
# its own reviewers if you like, and one job after the other: the first that fails ends it, after it was put back as it was. What is
# not there yet (a federation, a region, a secret) is deployed from a terminal first, with mpreg deploy.
name: deploy

on:
  push: { tags: ["v*"] }
  workflow_dispatch:
    inputs:
      region:
        description: Only this region
        type: string
        default: ""

permissions:
  contents: read

concurrency:
  group: deploy
  cancel-in-progress: false

env:
  WRANGLER_SEND_METRICS: "false"

jobs:
  check:
    uses: ./.github/workflows/check.yml

  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      regions: ${{ steps.plan.outputs.regions }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - run: npm ci --no-audit --no-fund
      - run: npx --no-install mpreg plan
      - id: plan
        env:
          ONLY: ${{ inputs.region }}
        run: |
          npx --no-install mpreg plan --json > plan.json
          echo "regions=$(jq -c '[.order[] | select(env.ONLY == "" or . == env.ONLY)]' plan.json)" >> "$GITHUB_OUTPUT"

  region:
    needs: [check, plan]
    name: ${{ matrix.region }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: ${{ matrix.region }}
    strategy:
      fail-fast: true
      max-parallel: 1
      matrix:
        region: ${{ fromJSON(needs.plan.outputs.regions) }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - run: npm ci --no-audit --no-fund
      # Drained meanwhile, so that no client notices.
      - run: |
          MPREG_TOKEN=$(npx --no-install mpreg token --config infra/topologies/planet.yaml --role admin --subject "$GITHUB_WORKFLOW" --expires 30m)
          export MPREG_TOKEN
          npx --no-install mpreg rolling-update infra/topologies/planet.yaml --regions "$REGION" --timeout 300s --watch 30s
        env:
          REGION: ${{ matrix.region }}
          CLOUDFLARE_API_TOKEN: ${{ secrets.CLOUDFLARE_API_TOKEN }}
          CLOUDFLARE_ACCOUNT_ID: ${{ secrets.CLOUDFLARE_ACCOUNT_ID }}
          JWT_SECRET_KEY: ${{ secrets.JWT_SECRET_KEY }}

  # After the last region. The script keeps its hosts. Without a site script, this changes nothing.
  sites:
    needs: region
    if: ${{ !inputs.region }}
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: sites
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - run: npm ci --no-audit --no-fund
      - run: npx --no-install mpreg deploy --sites-only --yes infra/topologies/planet.yaml
        env:
          CLOUDFLARE_API_TOKEN: ${{ secrets.CLOUDFLARE_API_TOKEN }}
          CLOUDFLARE_ACCOUNT_ID: ${{ secrets.CLOUDFLARE_ACCOUNT_ID }}
