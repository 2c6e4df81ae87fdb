/** Calls every operation of the API once. A new operation needs a call here. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { encode } from "@dnsquery/dns-packet";
import type { Applied } from "../../../hub-core/apply/answers.ts";
import type { ActiveList, ActiveService } from "../../../hub-core/services/active/answers.ts";
import { startFederation } from "../../../infra/local/testing/index.ts";
import type { Example } from "../../../workers/edge/handlers/reference/examples.ts";
import { Recorder } from "./recorder.ts";

const HOUR_MS = 3_600_000;
const SERVICE_DEFAULTS = {
  affinity: "none",
  drain_time_ms: 600_000,
  timeout_ms: 120_000,
  max_request_bytes: 1e9,
  public: false,
};

export async function recordExamples(): Promise<Record<string, Example>> {
  const federation = await startFederation({ topology: new URL("federation.yaml", import.meta.url) });
  try {
    const api = new Recorder(federation.regions["us-east"] as string, federation.tokens);
    const otherEdge = federation.regions["eu-west"] as string;
    await conflict(api, new Recorder(otherEdge, federation.tokens));
    for (const part of [keys, proposals, status, routing, dns, clusters, incidents, sites, peers]) await part(api);
    await administration(api, otherEdge);
    return api.examples;
  } finally {
    await federation.stop();
  }
}

/** Two regions write the same eventual key until their writes are concurrent. */
async function conflict(api: Recorder, other: Recorder): Promise<void> {
  const write = (edge: Recorder, value: string) =>
    edge.call("putKey", { key: "theme", consistency: "eventual" }, { type: "lww", op: "set", value });
  while ((await api.call<{ conflicts: unknown[] }>("listConflicts", { limit: 1 })).conflicts.length === 0) {
    await Promise.all([write(api, "dark"), write(other, "light")]);
    await sleep(250);
  }
}

async function keys(api: Recorder): Promise<void> {
  const key = "config/rate";
  await api.call("putKey", { key, "if-none-match": "*" }, { per_second: 100 });
  await api.call("getKey", { key });
  await api.call("getFlag", { key });
  await api.call("listKeys", { prefix: "config/" });
  await api.call("watch", { kinds: "state", since: "0" });
  await api.call("deleteKey", { key });
  await api.call(
    "commitTransaction",
    {},
    {
      conditions: [{ key: "done/7", version: 0 }],
      writes: [
        { op: "delete", key: "queue/7" },
        { op: "put", key: "done/7", value: true },
      ],
    },
  );

  const { lease_id: id } = await api.call<{ lease_id: string }>("grantLease", {}, { ttl_ms: 60_000 });
  await api.call("getLease", { id });
  await api.call("renewLease", { id });
  await api.call("listLeases");
  await api.call("revokeLease", { id });
}

async function proposals(api: Recorder): Promise<void> {
  const ballot = { kind: "ballot", key: "config/limit", value: 5, timeout_ms: HOUR_MS };
  const { proposal_id: id } = await api.call<{ proposal_id: string }>("createProposal", {}, ballot);
  await api.call("castVote", { id }, { vote: "yes", reason: "The load test passed." });
  await api.call("getProposal", { id });
  await api.call("listProposals", { state: "active" });
  await api.call("getVoteStats", { group: "global" });
  await api.call("withdrawProposal", { id });
  await api.call("getConsensusStatus", { group: "global" });
}

async function status(api: Recorder): Promise<void> {
  const { message_id: id } = await api.call<{ message_id: string }>("sendTestMessage", {}, { payload: "hello" });
  while (!(await api.call<{ complete: boolean }>("getTestMessage", { id })).complete) await sleep(250);
  for (const read of ["getHealth", "getStatus", "getSession", "getMetrics", "getRegistryStatus", "getGossipStats"]) {
    await api.call(read);
  }
  await api.call("listPrometheusTargets", { kind: "edge" });
  await api.call("createTicket", {}, { path: "/api/watch?kinds=clusters" });
}

async function routing(api: Recorder): Promise<void> {
  const service = "checkout";
  const { decision_id: id } = await api.call<{ decision_id: string }>("getRoute", { service, from: "Lyon" });
  await api.call("getDecision", { id });
  await api.call("replayDecision", { id });
  await api.call("listPaths", { from: "regional-us", to: "regional-eu", k: 2 });
  await api.call("getTopology");
  await api.call("getTopologyOverview");
  await api.call("getCatalogSlice", {}, { protocol_version: 17, services: [service], places: ["Lyon"] });
  await api.call("reportLatency", {}, [{ from: "Lyon", to: "london-1", rtt_ms: 18 }]);
  const paths = [{ to: "london-1", rtt_ms: 17.5, age_ms: 2_000 }];
  await api.call("reportPaths", {}, { coordinates: { latitude: 45.76, longitude: 4.84 }, paths });
  await api.call("simulate", {}, { fail: ["london-1"], demand: [{ from: "Lyon", service, rps: 100 }] });
  await api.call("listWeakSpots");
  await api.call("listServices");
  await api.call("getService", { name: service });

  const basket = { service, path: "basket/7" };
  for (const method of ["get", "delete"]) await api.call(`${method}ViaProxy`, basket);
  for (const method of ["post", "put", "patch"]) await api.call(`${method}ViaProxy`, basket, { items: 2 });
}

async function dns(api: Recorder): Promise<void> {
  const name = "checkout.nearest.mpreg";
  const from = "Lyon";
  await api.call("getDnsEndpoints", { name, from });
  await api.call("getDnsQuery", { name, type: "SRV", from });
  await api.call("postDnsQuery", { from }, Buffer.from(encode({ questions: [{ name, type: "A" }] })).toString("hex"));
}

async function clusters(api: Recorder): Promise<void> {
  const id = "newark-1";
  const registration = {
    cluster_id: id,
    coordinates: { latitude: 40.73, longitude: -74.17 },
    endpoints: [{ url: "https://newark.example.com" }],
    services: [{ name: "checkout", version: "2.5.0", tags: ["canary"], capacity: 100 }],
    ttl_ms: 60_000,
  };
  await api.call("registerCluster", {}, registration);
  await api.call("sendHeartbeat", { id }, { load: 0.1 });
  await api.call("getCluster", { id });
  await api.call("listClusters", { tag: "canary" });
  await api.call("drainCluster", { id });
  await api.call("undrainCluster", { id });
  const inHours = (hours: number): string => new Date(Date.now() + hours * HOUR_MS).toISOString();
  await api.call("scheduleMaintenance", { id }, { starts_at: inHours(1), ends_at: inHours(2) });
  await api.call("endMaintenance", { id });
  await api.call("removeCluster", { id });
  // A check contacts the cluster, so it needs one that really runs.
  await api.call("checkCluster", { id: "ashburn-1" });
  await api.call("connectAgent", { from: "Newark" });
  await api.call("getTunnelAccess", { id });
}

/** A cluster that stops sending heartbeats fails. */
async function incidents(api: Recorder): Promise<void> {
  const cluster_id = "leeds-1";
  const services = [{ name: "checkout", version: "2.5.0" }];
  const cluster = { cluster_id, coordinates: { latitude: 53.8, longitude: -1.55 }, services, ttl_ms: 1_000 };
  await api.call("registerCluster", {}, { ...cluster, endpoints: [{ url: "tcp://leeds.example.com:443" }] });
  for (; ; await sleep(250)) {
    const {
      incidents: [first],
    } = await api.call<{ incidents: { id: string }[] }>("listIncidents", { since: "7d", cluster_id });
    if (!first) continue;
    await api.call("getIncident", { id: first.id });
    await api.call("endIncident", { id: first.id });
    return void (await api.call("removeCluster", { id: cluster_id }));
  }
}

async function sites(api: Recorder): Promise<void> {
  const declared = (...hosts: string[]) => ({
    declaration: {
      namespace: "default",
      sites: [{ hosts: ["www.shop.example", ...hosts], service: "checkout", paths: [] }],
      services: [
        { ...SERVICE_DEFAULTS, name: "checkout", request_headers: { "x-origin-secret": "first" }, clusters: [] },
      ],
      pages: {},
    },
  });
  const { recipients = [] } = await api.call<Applied>("applySites", {}, { ...declared(), dry_run: true });
  await api.call("applySites", {}, { ...declared(), allow: recipients.map(({ cluster_id }) => cluster_id) });
  await api.call("applySites", {}, declared("shop.example"));
  await api.call("rollBackSites", {}, { namespace: "default" });
  for (const read of ["listSites", "exportSites", "listSiteVersions", "listServiceHosts"]) await api.call(read);
  for (const on of [true, false])
    await api.call("switchSiteMaintenance", {}, { host: declared().declaration.sites[0]?.hosts[0], on });
  await notifications(api, declared().declaration);
  await activeClusters(api);
  await canary(api);
  await api.call("getTraffic", { service: "checkout", since: "5m" });
  await api.call("listRequests", { service: "checkout", kind: "failed" });
  await api.call("getClusterUse", { cluster: "london-1" });
  await api.call("getRequestsPart", { service: "checkout" });
  await api.call("getTrafficPart", { service: "checkout", since: 0, until: 60_000, step: "minute" });
  await api.call("getSiteHosts");
  await api.call("stateEntrance", {}, { addresses: [], ready: ["www.shop.example"], leaving: false });
  await api.call("getLeases", {}, { namespace: "default", service: "web" });
  await api.call("getSiteFeed", {}, { protocol_version: 17, rules_digest: null, digests: [], unreachable: [] });
}

async function activeClusters(api: Recorder): Promise<void> {
  const namespace = "ledger";
  const clusters = ["db-london", "db-virginia"].map((id) => ({ id, endpoints: [{ url: `https://${id}.example` }] }));
  const services = [{ name: "db", failover: "single_active", promotion: { type: "agent" }, clusters }];
  await api.call("applySites", {}, { declaration: { namespace, sites: [], services } });
  const current = async () =>
    (await api.call<ActiveList>("listActiveServices", { namespace })).services[0] as ActiveService;
  while ((await current()).epoch === 0) await sleep(100);
  await api.call("promoteCluster", { name: "db" }, { namespace, cluster_id: "db-virginia" });
  const result = { namespace, cluster_id: "db-virginia", epoch: 2, attempt: 1, error: null };
  await api.call("reportPromotion", { name: "db" }, { ...result, epoch: 1, attempt: 0 });
  while ((await current()).change?.phase !== "promoting") await sleep(250);
  await api.call("reportPromotion", { name: "db" }, result);
  await api.call("readmitCluster", { name: "db" }, { namespace, cluster_id: "db-london" });
  await current();
}

async function canary(api: Recorder): Promise<void> {
  const service = "checkout";
  await api.call("startCanary", { service }, { version: "9.0.0", steps: [5, 25, 100] });
  await api.call("listCanaries");
  await api.call("stopCanary", { service }, {});
  await api.call("clearCanary", { service });
}

async function notifications(api: Recorder, declaration: object): Promise<void> {
  const receiver = createServer((_, response) => response.end("ok"));
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const notifications = [{ name: "on-call", type: "slack", url }];
  try {
    await api.call("applySites", {}, { declaration: { ...declaration, notifications } });
    await api.call("testNotifications", {}, { namespace: "default" });
    await api.call("listNotifications");
    await dnsRecords(api, url);
  } finally {
    receiver.close();
  }
}

async function dnsRecords(api: Recorder, url: string): Promise<void> {
  const namespace = "files";
  const host = "files.shop.example";
  const declaration = {
    namespace,
    dns: { provider: "webhook", url, secret: btoa("a secret of 24 bytes or more") },
    sites: [{ hosts: [host], service: "files", delivery: "dns" }],
    services: [{ name: "files", check: { path: "/" }, clusters: [{ id: "files-london", endpoints: [{ url }] }] }],
  };
  await api.call("applySites", {}, { declaration, take_over: true });
  await api.call("listDnsRecords");
  for (const action of ["pauseDns", "resumeDns"]) await api.call(action, {}, { namespace, host });
  await api.call("applySites", {}, { declaration: { namespace, sites: [], services: [] } });
}

async function peers(api: Recorder): Promise<void> {
  const hub = { hub_id: "global-hub" };
  await api.call("connectPeer", hub);
  await api.call("postPeerFrames", hub);
  await api.call("reportUnreachableClusters", hub, { clusters: ["ashburn-1"] });
  await api.call("syncEdge", hub, { counts: { counters: [], histograms: [] }, decisions: [], mirror: null });
  await api.call("renewStoredCopy", hub);
}

async function administration(api: Recorder, address: string): Promise<void> {
  await api.call("putConfig", {}, { limits: { max_clusters: 200 } });
  await api.call("getConfig");
  const backup = await api.call("createBackup", {}, { groups: ["global"] });
  await api.call("backUpGroupPage", {}, { group: "global" });
  await api.call("restoreBackup", { replace: "everything" }, backup);
  const registration = {
    cluster_id: "db-1",
    endpoints: [{ url: "tcp://db.example:5432" }],
    services: [{ name: "db" }],
  };
  await api.call("restoreClusters", {}, { entries: [{ registration, draining: true, maintenance: null }] });
  await api.call("restoreCluster", {}, { registration, draining: true, maintenance: null });

  await api.call("createRevocation", {}, { subject: "ada", reason: "Lost laptop" });
  await api.call("listRevocations");
  await api.call("deleteRevocation", { kind: "subjects", id: "ada" });
  await api.call("listAuditEntries", { action: "cluster", limit: 1 });
  await api.call("listLogLines", { level: "info" });

  const coordinates = { latitude: 53.35, longitude: -6.26 };
  const hub = { hub_id: "regional-eu", tier: "regional", region: "eu-west", parent: "global-hub" };
  await api.call("introduceHubs", {}, [{ ...hub, coordinates, address }]);
  const group = "us-east";
  const { lineage } = await api.call<{ lineage: number }>("getGroupLog", { group });
  await api.call("exportGroupLog", { group });
  await api.call("repairGroupLog", { group }, { step: "resume", keep: lineage });
  await api.call("listConfiguredHubs");
  await api.call("getHubLocation");
  await api.call("testUpgrade", { to: hub.hub_id });
  await api.call("testCallChain", { to: hub.hub_id });
  await api.call("testHibernation");
  await api.call("testClock");
  await api.call("listPrivateNetworks");
  await api.call("testPrivateNetwork", { url: "http://10.0.0.5:3000/" });
  await api.call("testTunnel", { cluster: "mpreg-verify-5f2c91aa" });
  await api.call("drainHub");
  await api.call("undrainHub");
  const { hub_id: id } = await api.call<{ hub_id: string }>("shutDownHub", {}, { timeout_ms: 10_000 });
  await api.call("removeHub", { id });
}
