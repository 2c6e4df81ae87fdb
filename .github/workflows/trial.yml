# Deploys three small regions to Cloudflare, verifies them, and removes them again. It then measures the facts about
# Cloudflare that MPREG only infers. docs/guides/WRANGLER.md names the secrets that it needs. `npm run deploy:trial` runs
# the named steps against the stand-in for Cloudflare.
name: trial

on:
  workflow_dispatch:
    inputs:
      file_url:
        description: The URL of a public .png or .zip on a server outside Cloudflare. Without it, ranges are not measured.
        required: false

permissions:
  contents: read

concurrency:
  group: trial
  cancel-in-progress: false

env:
  WRANGLER_SEND_METRICS: "false"

defaults:
  # Unlike the default shell, this one fails if any command of a pipe fails.
  run: { shell: bash }

jobs:
  trial:
    runs-on: ubuntu-24.04
    # More than the steps' own limits together, so that time is left for the removal.
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - run: npm ci --no-audit --no-fund
        timeout-minutes: 10

      # A script is named after its region. The run's number in each region keeps the trial away from other federations.
      # Without a subdomain in the file, `deploy` takes that of the account.
      - name: Write the federation file and its secrets
        working-directory: ${{ runner.temp }}
        run: |
          name="trial-$GITHUB_RUN_ID-$GITHUB_RUN_ATTEMPT"
          sed -E -e "s/name: first/name: $name/" -e "s/(id|region): (us-east|eu-west|ap-southeast),/\1: $name-\2,/" \
            -e '/#.*placeholder|workers_subdomain/d' "$GITHUB_WORKSPACE/infra/topologies/three-regions.yaml" > mpreg-federation.yaml
          printf '%s=%s\n' MPREG_PEER_KEY "$(openssl rand -hex 32)" JWT_SECRET_KEY "$(openssl rand -hex 32)" > mpreg-secrets.env
          mkdir bin
          ln -s "$GITHUB_WORKSPACE/infra/bin/mpreg.js" bin/mpreg
          echo "$PWD/bin" >> "$GITHUB_PATH"

      - name: Deploy
        id: deploy
        timeout-minutes: 25
        working-directory: ${{ runner.temp }}
        run: |
          if [ -z "$CLOUDFLARE_API_TOKEN" ]; then
            echo "Add the secret CLOUDFLARE_API_TOKEN to the repository, and start this workflow again." >&2
            exit 1
          fi
          mpreg deploy --yes --no-verify
          echo "Three regions were deployed in $SECONDS s." | tee -a "$GITHUB_STEP_SUMMARY"
        env:
          CLOUDFLARE_API_TOKEN: ${{ secrets.CLOUDFLARE_API_TOKEN }}
          CLOUDFLARE_ACCOUNT_ID: ${{ secrets.CLOUDFLARE_ACCOUNT_ID }}

      - name: Verify, and print the measurements
        timeout-minutes: 10
        working-directory: ${{ runner.temp }}
        run: |
          edges=$(mpreg plan --json | node --print 'JSON.parse(fs.readFileSync(0)).regions.map(({ url }) => url).join(" ")')
          MPREG_TOKEN=$(mpreg token --config mpreg-federation.yaml --role admin --expires 15m)
          export MPREG_TOKEN
          mpreg verify $edges --wait 60s | tee verify.txt || status=$?
          sed 's/^/    /' verify.txt | cat <(echo) - >> "$GITHUB_STEP_SUMMARY"
          exit "${status:-0}"

      # Also after a failure or a cancellation, because hubs are billed until they are deleted.
      - name: Remove
        if: always() && steps.deploy.outcome != 'skipped'
        timeout-minutes: 10
        working-directory: ${{ runner.temp }}
        run: mpreg destroy --yes || mpreg destroy --yes
        env:
          CLOUDFLARE_API_TOKEN: ${{ secrets.CLOUDFLARE_API_TOKEN }}
          CLOUDFLARE_ACCOUNT_ID: ${{ secrets.CLOUDFLARE_ACCOUNT_ID }}

      # This needs no federation, so it keeps no hub running, and also works after a failed deployment.
      - name: Measure the facts that MPREG infers
        id: facts
        if: ${{ !cancelled() && steps.deploy.outcome != 'skipped' }}
        timeout-minutes: 35
        working-directory: ${{ runner.temp }}
        run: |
          node "$GITHUB_WORKSPACE/test/deploy/trial/measure.ts" "trial-$GITHUB_RUN_ID-$GITHUB_RUN_ATTEMPT" | tee facts.txt || status=$?
          sed 's/^/    /' facts.txt | cat <(echo) - >> "$GITHUB_STEP_SUMMARY"
          exit "${status:-0}"
        env:
          CLOUDFLARE_API_TOKEN: ${{ secrets.CLOUDFLARE_API_TOKEN }}
          CLOUDFLARE_ACCOUNT_ID: ${{ secrets.CLOUDFLARE_ACCOUNT_ID }}
          TRIAL_FILE_URL: ${{ inputs.file_url }}

      # The previous step removes its Workers, unless it is cancelled or runs out of time.
      - name: Remove the probes
        if: always() && steps.facts.outcome != 'skipped'
        timeout-minutes: 5
        working-directory: ${{ runner.temp }}
        run: node "$GITHUB_WORKSPACE/test/deploy/trial/measure.ts" "trial-$GITHUB_RUN_ID-$GITHUB_RUN_ATTEMPT" --remove
        env:
          CLOUDFLARE_API_TOKEN: ${{ secrets.CLOUDFLARE_API_TOKEN }}
          CLOUDFLARE_ACCOUNT_ID: ${{ secrets.CLOUDFLARE_ACCOUNT_ID }}
