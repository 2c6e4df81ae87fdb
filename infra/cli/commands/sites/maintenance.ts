/** `mpreg maintenance`: shows a site's page on purpose. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { SiteList } from "../../../../hub-core/apply/answers.ts";
import { hostName, sitesByHost } from "../../../../hub-core/services/declaration/hosts.ts";
import { servicesOf } from "../../../../hub-core/services/declaration/service-hosts.ts";
import { callOk, segment, type Target } from "../../../base/api.ts";
import { type Consent, guard } from "../../guard.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { durationMs, FURTHEST_MS } from "../../parse-time.ts";
import { commandNamespace } from "../../project.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { awaitIdle } from "../catalog/cluster-waits.ts";
import { withHint } from "../look-up.ts";
import { waitOut } from "../spread.ts";

const NOT_A_SITE = "This command closes a site. To take one cluster out of service, use mpreg clusters maintenance";
const RECHECKS = 10;
const RECHECK_MS = 1_000;

interface TurnOptions extends TargetOptions, Consent {
  /** Only `on` has it. */
  readonly timeout?: string;
}

export function maintenanceCommand(command: Command): Command {
  const verb = (name: string, description: string): Command =>
    withTarget(command.command(name).description(description))
      .argument("<host>", "one of the site's hosts, or its URL")
      .action((host: string, options: TurnOptions) => turn(name === "on", host.trim(), options));
  verb("on", "Show the site's when_down page, and print a link with which the team gets through.").option(
    "--timeout <time>",
    "how long to wait for open requests",
    "5m",
  );
  verb("off", "Let visitors reach the site again.");
  return command;
}

async function turn(on: boolean, typed: string, options: TurnOptions): Promise<void> {
  const timeoutMs = durationMs(options.timeout ?? "0", "--timeout", { mostMs: FURTHEST_MS });
  const target = await resolveTarget(options, "operator");
  const hasScheme = typed.includes("://");
  const url = URL.parse(hasScheme ? typed : `https://${typed}`);
  const host = hostName(url?.host ?? typed);
  const list = await listed(target);
  const { sites } = list;
  const site = sitesByHost(sites).find(host);
  if (on && site && !site.maintenance_since) await guard(otherHosts(site.hosts, host), options);
  if (!on && site?.maintenance_since) await recheck(target, site);
  const json = { namespace: (site ?? sites[0])?.namespace ?? (await commandNamespace()), host, on };
  const switched = callOk(target, ({ api }) => api.sites.maintenance.$post({ header: {}, json }));
  const answer = await withHint(switched, ["site_unknown"], () =>
    sites.length === 0 || !host.includes(".") ? NOT_A_SITE : undefined,
  );
  // A local planet serves its sites at the port of its API.
  const local = host.endsWith(".localhost") ? Object.assign(new URL(target.url), { hostname: host }) : null;
  const origin = (hasScheme ? url : local)?.origin;
  const link = answer.link && origin ? `${origin}/${new URL(answer.link).search}` : answer.link;
  const linkText = `This link lets your team through:\n${link}`;
  // The next line of a script may stop the database.
  await waitOut("the change reaches every visitor", answer.spread_ms);
  try {
    if (on && site) await awaitIdle(target, clustersClosedWith(site, list), timeoutMs, "Maintenance is on");
  } catch (error) {
    // The site is closed all the same, and no other command prints the link.
    progress(linkText);
    throw error;
  }
  endSteps();
  const hosts = answer.hosts.join(", ");
  print(options.json, { ...answer, link }, () =>
    on ? `maintenance is on for ${hosts}\n${linkText}` : `maintenance is off for ${hosts}`,
  );
}

/** Leaves out the services that another site keeps in use. */
function clustersClosedWith(site: SiteList["sites"][number], { sites, services }: SiteList): string[] {
  const open = sites.filter((each) => each !== site && each.namespace === site.namespace && !each.maintenance_since);
  const closed = new Set(servicesOf(site)).difference(new Set(open.flatMap(servicesOf)));
  return services
    .filter(({ namespace, name }) => namespace === site.namespace && closed.has(name))
    .flatMap(({ clusters }) => clusters.map(({ cluster_id }) => cluster_id));
}

/** A user who names a host also means that host with or without `www.`. */
function otherHosts(hosts: readonly string[], named: string): string[] {
  const bare = (host: string): string => host.replace(/^www\./, "");
  const others = hosts.filter((host) => bare(host) !== bare(named));
  return others.length > 0
    ? [`the visitors of ${others.join(", ")} would get 503 too, because it is the same site`]
    : [];
}

/** The last check may have met the stopped application, and would open an incident as soon as the site opens. */
async function recheck(target: Target, site: SiteList["sites"][number]): Promise<void> {
  for (let round = 0; ; round++) {
    const services = (await listed(target)).services.filter(
      ({ namespace, name }) => namespace === site.namespace && servicesOf(site).includes(name),
    );
    const failing = services.flatMap(({ clusters }) =>
      clusters.flatMap(({ cluster_id, state }) => (state === "critical" ? cluster_id : [])),
    );
    if (failing.length === 0) {
      // A forgotten drain opens an incident only after visitors have got errors.
      for (const { name } of services.filter(({ state }) => state === "down"))
        progress(
          `warning: no cluster serves ${name}, so its visitors still get an error. mpreg sites gives the reasons`,
        );
      return;
    }
    if (round === RECHECKS) return progress(`warning: the check of ${failing.join(", ")} still fails`);
    step(`checking ${failing.join(", ")}`);
    await Promise.allSettled(
      failing.map((id) =>
        callOk(target, ({ api }) => api.clusters[":id"].check.$post({ param: { id: segment(id) }, header: {} })),
      ),
    );
    await sleep(RECHECK_MS);
  }
}

function listed(target: Target): Promise<SiteList> {
  return callOk(target, ({ api }) => api.sites.$get({ query: {} }));
}
