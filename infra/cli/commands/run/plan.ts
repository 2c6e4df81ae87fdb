/** `mpreg plan`: what would be deployed, what is missing for it, and its monthly bill. */

import { type Command, Option } from "commander";
import { missingHintWarnings } from "../../../../hub-core/base/config/index.ts";
import { usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { quoted } from "../../../base/quoted.ts";
import type { CachedReads } from "../../../deploy/bill/cached-reads.ts";
import type { BilledProfile } from "../../../deploy/bill/idle-work.ts";
import { paidPlanLines } from "../../../deploy/bill/paid-plan.ts";
import { AccountProblem } from "../../../deploy/cloudflare-api.ts";
import { copiesElsewhere } from "../../../deploy/copy-namespaces.ts";
import type { Deployable } from "../../../deploy/deployable.ts";
import { inMiB, memoryWarnings, spaceWarnings } from "../../../deploy/expected-memory.ts";
import { findAccount } from "../../../deploy/login.ts";
import { openPathWarnings } from "../../../deploy/open-paths.ts";
import { type Plan, planOf } from "../../../deploy/plan.ts";
import { configAdvice, lostBindings, replacedFiles, wranglerFolder } from "../../../deploy/repository-files.ts";
import { WranglerFailed } from "../../../deploy/wrangler.ts";
import {
  sitesOption,
  sitesToDeploy,
  TOPOLOGY_ARGUMENT,
  topologyToDeploy,
  writeWranglerFiles,
} from "../../files-to-deploy.ts";
import { type Consent, guard } from "../../guard.ts";
import { print, progress } from "../../output.ts";
import { decimal, wholeNumber } from "../../parse-number.ts";
import { durationMs } from "../../parse-time.ts";
import { projectSites } from "../../project.ts";
import { table, wrapped } from "../../table.ts";
import { jsonOption } from "../../target.ts";
import { billTable, isolatesLine, siteBillLines } from "./bill-table.ts";
import { hubCallLines } from "./hub-calls-table.ts";
import { shapeIn } from "./plan-like.ts";
import { privateLines, siteLines } from "./plan-sites.ts";
import { summaryLines } from "./plan-summary.ts";
import { survivalLines, survivesOfFederation } from "./survives.ts";

const PROFILES = ["responsive", "economy"] as const satisfies readonly BilledProfile[];

interface PlanOptions extends Consent {
  readonly profile?: BilledProfile;
  readonly clusters?: string;
  readonly like?: string;
  readonly agents: string;
  readonly heartbeatRps: string;
  readonly rps: string;
  readonly hubRps: string;
  readonly binding?: boolean;
  readonly cachedRps?: string;
  readonly cachedKeys?: string;
  readonly maxAge?: string;
  readonly workerIsolates?: string;
  readonly sites?: readonly string[];
  readonly siteRps: string;
  readonly tunnels?: string;
  readonly isolates?: string;
  readonly scrapeInterval: string;
  readonly write?: boolean;
  readonly json?: boolean;
}

export function planCommand(command: Command): Command {
  return command
    .argument("[topology]", TOPOLOGY_ARGUMENT)
    .addOption(new Option("--profile <profile>", "show the bill for this profile only").choices(PROFILES))
    .option("--clusters <n>", "predict each region's memory, and the bill, for this many checked clusters")
    .option("--like <file>", "a cluster file that those clusters resemble (default: records of 1,400 bytes)")
    .option(
      "--agents <n>",
      "how many of the clusters have an agent that reports every 5 s (--clusters defaults to this)",
      "0",
    )
    .option("--heartbeat-rps <n>", "heartbeats over HTTP per second, in addition to --rps", "0")
    .option("--rps <n>", "client requests per second", "0")
    .option(
      "--hub-rps <n>",
      "how many of the requests in --rps need a hub, as requests for keys and leases do, but routes do not",
      "0",
    )
    .option("--cached-rps <n>", "your Worker's requests per second that read keys with maxAgeMs, in addition to --rps")
    .option("--cached-keys <n>", "how many keys each of those requests reads (default: 1)")
    .option("--max-age <time>", "the maxAgeMs of those reads, such as 500ms (default: 5s)")
    .option(
      "--worker-isolates <n>",
      "your Worker's isolates in the whole world (default: a tenth of --cached-rps, at least 300)",
    )
    .option("--binding", "--rps and --cached-rps arrive through a service binding, which has no request fee")
    .addOption(sitesOption("sites files: show their hosts, and what applies to them on Cloudflare"))
    .option("--site-rps <n>", "requests of the sites' visitors per second, in addition to --rps", "0")
    .option("--tunnels <n>", "clusters behind tunnels, which share --site-rps (default: 2 with a gateway, else 0)")
    .option("--isolates <n>", "busy edge isolates in each region (default: one per request a second, up to 300)")
    .option("--scrape-interval <time>", "how often Prometheus asks for metrics, or 0s for never", "0s")
    .option(
      "--write",
      "write wrangler.toml (beside your own Worker: wrangler.mpreg.toml), and the copy of the federation file that is bundled into the Workers",
    )
    .addOption(jsonOption())
    .action(plan);
}

async function plan(topology: string | undefined, options: PlanOptions): Promise<void> {
  const agents = wholeNumber(options.agents, "--agents", { least: 0, most: 1e6 });
  const clusters =
    options.clusters === undefined
      ? agents || undefined
      : wholeNumber(options.clusters, "--clusters", { least: 0, most: 1e6 });
  if (agents > (clusters ?? 0))
    throw usageError(`--agents is a part of --clusters, so give --clusters ${agents} or more`);
  if (options.like !== undefined && clusters === undefined)
    throw usageError("--like needs --clusters, the number of such clusters");
  const heartbeatRps = decimal(options.heartbeatRps, "--heartbeat-rps", { least: 0, most: 1e6 });
  const rps = decimal(options.rps, "--rps", { least: 0, most: 1e6 });
  const hubRps = decimal(options.hubRps, "--hub-rps", { least: 0, most: 1e6 });
  if (hubRps > rps) throw usageError(`--hub-rps is a part of --rps, so give --rps ${hubRps} or more`);
  const siteRps = decimal(options.siteRps, "--site-rps", { least: 0, most: 1e6 });
  const cachedReads = cachedReadsOf(options);
  const isolates =
    options.isolates === undefined ? undefined : wholeNumber(options.isolates, "--isolates", { least: 1, most: 1e6 });
  if (isolates !== undefined && rps + siteRps === 0 && !cachedReads)
    throw usageError("--isolates needs --rps, because idle isolates call no hub");
  const scrapeInterval = durationMs(options.scrapeInterval, "--scrape-interval") / 1_000;
  if (!(scrapeInterval === 0 || scrapeInterval >= 1))
    throw usageError(`--scrape-interval ${options.scrapeInterval}: expected 1s or more, or 0s for never`);
  const deployable = await topologyToDeploy(topology);
  const ownSites = topology === undefined ? projectSites() : undefined;
  const profiles = options.profile ? [options.profile] : PROFILES;
  const sites = await sitesToDeploy(
    options.sites ?? (ownSites === undefined ? undefined : [ownSites]),
    deployable.federation,
  );
  const { tunnels: typed = deployable.federation.gateway ? "2" : "0" } = options;
  const tunnels = wholeNumber(typed, "--tunnels", { least: 0, most: 1e6 });
  const like = options.like === undefined ? undefined : await shapeIn(options.like, deployable.federation);
  const reporting = like?.sendsHeartbeats && agents + heartbeatRps === 0 ? (clusters ?? 0) : agents;
  const planned = planOf(
    deployable,
    process.env,
    {
      profiles,
      clusters,
      like,
      agents: reporting,
      heartbeatRps,
      rps,
      hubRps,
      cachedReads,
      isBound: options.binding,
      siteRps,
      tunnels,
      isolates,
      scrapeInterval,
    },
    sites,
  );
  const survives = survivesOfFederation(deployable.federation);
  const exposure = openPathWarnings(deployable.federation.settings.security, sites !== null);
  const warnings = [
    ...exposure,
    ...survives.warnings,
    ...missingHintWarnings(deployable.federation.regions),
    ...memoryWarnings(deployable.federation, clusters, like),
    ...spaceWarnings(clusters ?? 0, like),
    ...(await jurisdictionWarnings(deployable)),
  ];
  if (options.write) {
    const replaced = await replacedFiles(deployable, wranglerFolder());
    if (replaced.length > 0) await guard(replaced, options, "Run this command in another folder");
    else await guard(await lostBindings(deployable, wranglerFolder()), options);
    await writeWranglerFiles(deployable);
    for (const line of configAdvice(wranglerFolder())) progress(line);
  }
  print(options.json, { ...planned, survives: survives.survives, warnings }, () =>
    [
      ...(sites ? summaryLines(sites, planned, { ...survives, warnings }) : []),
      ...placeLines(planned),
      ...(clusters === undefined ? [] : memoryLines(planned)),
      ...survivalLines({ ...survives, warnings: sites ? [] : warnings }),
      "",
      ...siteLines(planned.sites),
      ...privateLines(planned),
      ...hubCallLines(planned),
      "",
      billTable(planned),
      ...(sites || siteRps > 0 ? siteBillLines(planned, deployable.federation) : []),
      isolatesLine(planned),
      "",
      ...paidPlanLines(planned.paid_plan_reasons),
      "",
      ...(ownSites ? ["Next: npx --no-install mpreg deploy"] : nextLines(planned, topology, options.sites ?? [])),
    ].join("\n"),
  );
}

/** The only part of a plan that asks Cloudflare. Without an account or a network, the rest still works. */
async function jurisdictionWarnings(deployable: Deployable): Promise<string[]> {
  const { federation, obstacles } = deployable;
  // Regions without addresses cannot have been deployed.
  if (obstacles.length > 0 || federation.regions.every(({ jurisdiction }) => jurisdiction === null)) return [];
  try {
    const account = await findAccount(deployable, progress);
    if (account === null) throw new AccountProblem("set CLOUDFLARE_API_TOKEN, or run npx wrangler login");
    return await copiesElsewhere(account, federation);
  } catch (error) {
    if (!(error instanceof AccountProblem || error instanceof WranglerFailed)) throw error;
    progress(`note: the jurisdictions of existing KV namespaces were not checked: ${error.message}`);
    return [];
  }
}

function cachedReadsOf({ cachedRps, cachedKeys, maxAge, workerIsolates }: PlanOptions): CachedReads | undefined {
  if (cachedRps === undefined) {
    if ((cachedKeys ?? maxAge ?? workerIsolates) === undefined) return undefined;
    throw usageError(
      "--cached-keys, --max-age and --worker-isolates need --cached-rps, your Worker's requests per second",
    );
  }
  return {
    rps: decimal(cachedRps, "--cached-rps", { least: 0, most: 1e6 }),
    keys: wholeNumber(cachedKeys ?? "1", "--cached-keys", { least: 1, most: 1_000 }),
    maxAgeMs: durationMs(maxAge ?? "5s", "--max-age"),
    isolates:
      workerIsolates === undefined
        ? undefined
        : wholeNumber(workerIsolates, "--worker-isolates", { least: 1, most: 1e6 }),
  };
}

function placeLines({ federation, topology, regions, limits, profile }: Plan): string[] {
  const hubs = regions.reduce((sum, region) => sum + region.hubs.length, 0);
  const head = `${federation} (${topology}): ${counted(regions.length, "region")}, ${counted(hubs, "hub")}, profile ${profile ?? "none"}`;
  return [
    wrapped(head, "  "),
    "",
    table(
      [
        { title: "region", value: (one) => one.region },
        { title: "hubs", value: (one) => one.hubs.length, align: "right" },
        { title: "near", value: (one) => one.location_hint },
        // Always show this column: changing the jurisdiction creates new, empty hubs.
        { title: "jurisdiction", value: (one) => one.jurisdiction },
        { title: "script", value: (one) => one.script, spare: 1 },
        { title: "edge", value: (one) => one.url },
      ],
      regions,
    ),
    "",
    table(
      [
        { title: "limit", value: ({ limit }) => limit },
        { title: "used", value: ({ used }) => used, align: "right" },
        { title: "max", value: ({ max }) => max, align: "right" },
        { title: "of", value: ({ of }) => of },
      ],
      limits,
    ),
  ];
}

function memoryLines({ clusters, cluster_bytes, memory }: Plan): string[] {
  const head = `Memory with ${counted(clusters, "cluster")} of ${cluster_bytes} bytes and no keys, if the hubs of a region share one isolate:`;
  return [
    "",
    wrapped(head, "  "),
    table(
      [
        { title: "region", value: ({ region }) => region },
        { title: "hubs", value: ({ hubs }) => hubs, align: "right" },
        { title: "memory", value: ({ bytes }) => inMiB(bytes), align: "right" },
      ],
      memory,
    ),
  ];
}

/** The next steps to print. `topology` and `sites` are the paths that the user typed. */
function nextLines(
  { secrets, obstacles, regions }: Plan,
  topology: string | undefined,
  sites: readonly string[],
): string[] {
  const deploy = `npx --no-install mpreg deploy${topology === undefined ? "" : ` ${quoted(topology)}`}`;
  const files = sites.map(quoted);
  const forSites = [
    "Then, for the sites:",
    ...files.map((file) => `  npx --no-install mpreg apply ${file} --url ${regions[0]?.url} --token …`),
    `  ${deploy} --sites ${files.join(" ")}`,
  ];
  const missing = secrets.filter(({ state }) => state !== "set").map(({ name }) => name);
  return [
    `Secrets: ${secrets.map(({ name, state }) => `${name} ${state}`).join(", ")}`,
    ...(missing.length > 0 ? ["Generate each secret once for all regions, and store it safely:"] : []),
    ...missing.map((name) => `  export ${name}=$(openssl rand -hex 32)`),
    ...obstacles.map((obstacle) => wrapped(`missing: ${obstacle}`, "  ")),
    ...(obstacles.length + missing.length === 0 ? [`Ready: ${deploy}`, ...(files.length > 0 ? forSites : [])] : []),
  ];
}
