/** Finds the faults that visitors notice. Hubs and health checks can all be well while these last. */
import type { SiteList } from "../../../hub-core/apply/answers.ts";
import { sickText } from "../../../hub-core/services/passive-health/text.ts";
import type { Traffic } from "../../../hub-core/services/traffic/answers.ts";
import type { Cluster } from "../api.ts";
import { amount, errorShare, isFailing, sumOf, tallyOf } from "../figures.ts";
import { listed } from "../parts/wording.ts";
import type { Fault } from "./faults.ts";

export function visitorFaults(declared: SiteList | null, recent: Traffic | null): Fault[] {
  return [...(declared ? downSites(declared) : []), ...(recent ? failingServices(recent) : [])];
}

/** One fault names all sick clusters, so that many of them do not fill the headline. */
export function sickFaults(clusters: readonly Pick<Cluster, "cluster_id" | "sick_endpoints">[]): Fault[] {
  const all = clusters.flatMap(({ cluster_id: id, sick_endpoints = [] }) =>
    sick_endpoints.map((one) => ({ ...one, id })),
  );
  const worst = all.find(({ ejected }) => !ejected) ?? all[0];
  if (!worst) return [];
  const others = [...new Set(all.map(({ id }) => id))].filter((id) => id !== worst.id);
  return [
    {
      tone: worst.ejected ? "doubtful" : "bad",
      title: `${worst.id} ${sickText(worst)} (${worst.reason})`,
      since: { at: Date.parse(worst.since_at), isExact: true },
      reason: others.length > 0 ? `Endpoints of ${listed(others)} are sick too.` : undefined,
      advice: "Its check passes, so read the application's log. It recovers by itself once it serves visitors again.",
      link: ["cluster", { id: worst.id }],
    },
  ];
}

function downSites({ sites, services }: SiteList): Fault[] {
  const isDown = (namespace: string, service: string): boolean =>
    services.some((one) => one.namespace === namespace && one.name === service && one.state === "down");
  const down = sites
    .filter((site) => !site.maintenance_since)
    .flatMap(({ namespace, hosts: [host], service, paths }) =>
      [{ prefix: "", service }, ...paths]
        .filter((path) => isDown(namespace, path.service) && (path.prefix === "" || !isDown(namespace, service)))
        .map((path) => ({ address: `${host}${path.prefix}`, name: path.service, namespace })),
    );
  const [first] = down;
  if (!first) return [];
  return [
    {
      tone: "bad",
      title: `${listed(down.map(({ address }) => address))} ${down.length === 1 ? "has" : "have"} no healthy cluster`,
      advice: "Open the service to see why each of its clusters is out of service.",
      link: ["service", { name: first.name, namespace: first.namespace }],
    },
  ];
}

/** A small site can fail as a whole while the service that it shares with a large one does not. */
function failingServices({ services, sites, clusters }: Traffic): Fault[] {
  const failing = <T extends Traffic["total"]>(all: readonly T[]): T[] => all.filter((one) => isFailing(tallyOf(one)));
  const ofServices = failing(services);
  const ofSites = failing(sites);
  const [first] = ofServices;
  const affected = first ? ofServices : ofSites;
  if (affected.length === 0) return [];
  const names = first ? ofServices.map(({ service }) => service) : ofSites.map(({ site }) => site);
  const culprits = failing(clusters).map(({ cluster_id }) => cluster_id);
  return [
    {
      tone: "bad",
      title: `${errorShare(sumOf(affected.map(tallyOf)))} of the recent requests to ${listed(names)} failed`,
      reason: culprits.length > 0 ? `The errors come from ${listed(culprits)}.` : undefined,
      advice: "If one cluster causes the errors, drain it. If they began with a release or an apply, roll that back.",
      link: first ? ["service", { name: first.service, namespace: first.namespace }] : ["sites", {}],
    },
  ];
}

/** The headline if nothing has failed. It says that all is well only if every region has counted no error. */
export function calmHeadline(recent: Traffic | null, inventory: string): { isWell: boolean; text: string } {
  if (!recent) return { isWell: false, text: "Nothing is down, but errors of visitors cannot be read" };
  const { requests, errors } = tallyOf(recent.total);
  if (errors > 0)
    return {
      isWell: false,
      text: `Nothing is down, but ${amount(errors)} of ${amount(requests)} recent requests failed`,
    };
  const missing = listed(recent.missing.map(({ region }) => region));
  if (missing !== "") return { isWell: false, text: `Nothing is down, but errors in ${missing} cannot be read` };
  return { isWell: true, text: `All is well: ${inventory}` };
}
