/** Checks of the calls that hubs make to each other. */
import type { HubStatus } from "../../client/answers.ts";
import { type Check, type Finding, failed, failureAt, ok, summarised } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

const CHAIN_TIMEOUT_MS = 30_000;

export const links: Check = {
  expected: "every hub has joined, is healthy and has a link to each of its neighbours",
  advice:
    "Check that every region is deployed at the url in the federation file, with the same MPREG_PEER_KEY, and that no firewall rule or Access policy covers /peer/. mpreg logs shows why dials fail.",
  async run(session) {
    const since = Date.now();
    const regionOf = new Map(session.hubs.map(({ hub_id, region }) => [hub_id, region]));
    const betweenRegions = new Set<string>();
    const failures = await mapConcurrently(session.hubs, ({ hub_id: hub, region }) =>
      session
        .eventually(async () => {
          const status = await session.call(({ api }) => api.status.$get(), { hub });
          const faults = faultsOf(status);
          if (faults.length > 0) throw new Error(faults.join("; "));
          for (const { peer } of status.links)
            if (regionOf.get(peer) !== region) betweenRegions.add([hub, peer].sort().join());
          return null;
        }, since)
        .catch(failureAt(hub)),
    );
    return summarised(
      [await neverJoined(session), ...failures],
      `healthy hubs: ${failures.length}, links between regions: ${betweenRegions.size}`,
    );
  },
};

/**
 * Reports configured regions that have never joined. A region that is not deployed, or has another key, is missing from
 * the catalog instead of being marked as failed.
 */
async function neverJoined(session: Session): Promise<Finding | null> {
  const configured = await session.call(({ admin }) => admin.diagnostics.hubs.$get());
  const { hubs } = await session.call(({ api }) => api.registry.status.$get());
  const missing = configured.hubs.filter((id) => !hubs.some(({ hub_id }) => hub_id === id));
  return missing.length === 0 ? null : failed(`in the federation file, but not joined: ${missing.join(", ")}`);
}

function faultsOf({ groups, links, checks }: HubStatus): string[] {
  const unlinked = Object.values(groups)
    .flatMap(({ neighbours }) => neighbours)
    .filter((neighbour) => !links.some(({ peer }) => peer === neighbour));
  const unhealthy = Object.values(checks).filter(({ status }) => status !== "healthy");
  return [
    ...(unlinked.length > 0 ? [`no link to ${unlinked.join(", ")}`] : []),
    ...unhealthy.map(({ status, details }) => `${status} (${details})`),
  ];
}

export const upgrades: Check = {
  expected: "each region opens a WebSocket to each region, and the 101 response carries the proof header",
  advice:
    "Allow WebSockets on the zone, and remove rules or proxies that drop the headers authorization or x-mpreg-peer-token. Status 401 means that the regions have different peer keys: deploy with --renew-secrets.",
  async run(session) {
    const pairs = session.regions.flatMap((from) => session.regions.map((to) => ({ from, to })));
    const failures = await mapConcurrently(pairs, ({ from, to }) => {
      const failure = failureAt(`${from.region} to ${to.region}`);
      return session
        .call(({ admin }) => admin.diagnostics.upgrade.$get({ query: { to: to.hub_id } }), { hub: from.hub_id })
        .then(({ error }) => (error === null ? null : failure(error)), failure);
    });
    return summarised(failures, `${pairs.length} of ${pairs.length} upgrades had a valid proof`);
  },
};

export const chains: Check = {
  expected: "the deepest chain of calls that hubs make succeeds, and an alarm starts a new chain",
  advice:
    "Fix failed links first. Then remove any Worker that runs in front of the edges, because it lengthens every chain. Otherwise use the profile responsive, which depends less on chains, and send this report to MPREG's maintainers.",
  async run(session) {
    const { region: here } = await session.call(({ api }) => api.session.$get());
    const ends = [
      session.regions.find(({ region }) => region === here),
      session.regions.find(({ region }) => region !== here),
    ].filter((hub) => hub !== undefined);
    const findings: Finding[] = [];
    // Test one call chain at a time. Concurrent chains would mix up their depths, because an object's calls are charged
    // to its newest invocation.
    for (const { hub_id: to, region } of ends) {
      const path = region === here ? `within ${here}` : `between ${here} and ${region}`;
      for (const alarms of ["0", "2"]) {
        const { invocations, error } = await session.call(
          ({ admin }) => admin.diagnostics.chain.$get({ query: { to, alarms } }),
          { timeoutMs: CHAIN_TIMEOUT_MS },
        );
        const reached = `${path}: ${invocations} invocations ${alarms === "0" ? "in one chain" : "with alarms in between"}`;
        findings.push(error === null ? ok(reached) : failed(`${reached}, then ${error}`));
        if (error !== null) break;
      }
    }
    return findings;
  },
};
