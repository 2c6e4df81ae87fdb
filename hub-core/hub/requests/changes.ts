/** Maps each request kind to its audit action. A missing kind is a compile error. */
import type { Change } from "../../admin/audit/trail.ts";
import type { TransactionWrite } from "../../base/wire/log.ts";
import { type ServiceName, serviceKey } from "../../sites/active/lease.ts";
import type { Request } from "./requests.ts";

type RequestOf<K extends Request["kind"]> = Extract<Request, { kind: K }>;
/** Null marks requests that are not audited, such as reads, heartbeats and renewals. */
type Changes = { readonly [K in Request["kind"]]: ((request: RequestOf<K>) => Change) | null };

const ofCluster = (action: string) => (request: { readonly clusterId: string }) => ({
  action,
  target: request.clusterId,
});
const ofKey = (action: string) => (request: { readonly key: string }) => ({ action, target: request.key });
const ofStrongKey = (action: string) => (request: { readonly group: string; readonly key: string }) => ({
  action,
  target: `${request.group}:${request.key}`,
});
const ofProposal = (action: string) => (request: { readonly proposalId: string }) => ({
  action,
  target: request.proposalId,
});
const ofService = (action: string) => (request: ServiceName & { readonly clusterId?: string }) => ({
  action,
  target: request.clusterId ? `${serviceKey(request)} → ${request.clusterId}` : serviceKey(request),
});
const ofThisHub = (action: string) => () => ({ action, target: "" });

const CHANGES: Changes = {
  "cluster-register": ({ cluster }) => ({ action: "cluster.register", target: cluster.clusterId }),
  "cluster-remove": ofCluster("cluster.remove"),
  "cluster-drain": ofCluster("cluster.drain"),
  "cluster-undrain": ofCluster("cluster.undrain"),
  "cluster-maintenance": ofCluster("cluster.maintenance"),
  "cluster-maintenance-end": ofCluster("cluster.maintenance_end"),
  "canary-start": ofService("canary.start"),
  "canary-stop": ofService("canary.stop"),
  "canary-clear": ofService("canary.clear"),
  "canary-restore": ofService("canary.restore"),
  "canary-export": null,
  "canary-list": null,
  "cluster-check": null,
  "latency-bounds": null,
  "cluster-heartbeat": null,
  "state-put": ofStrongKey("state.put"),
  "state-delete": ofStrongKey("state.delete"),
  "state-transaction": ({ group, writes }) => ({
    action: "state.transaction",
    target: `${group}:${writes.map(keysOf).join(", ")}`,
  }),
  "state-advance": ({ group }) => ({ action: "state.advance", target: group }),
  "state-eventual-put": ofKey("state.put"),
  "state-eventual-delete": ofKey("state.delete"),
  "state-eventual-restore": ofKey("state.put"),
  "lease-grant": ({ group }) => ({ action: "lease.grant", target: group }),
  "lease-revoke": ({ lease }) => ({ action: "lease.revoke", target: lease }),
  "lease-renew": null,
  "dns-pause": ({ namespace, host, paused }) => ({
    action: paused ? "dns.pause" : "dns.resume",
    target: host ?? namespace,
  }),
  "notifications-test": ({ namespace }) => ({ action: "notifications.test", target: namespace }),
  "proposal-create": ({ key }) => ({ action: "proposal.create", target: key }),
  "proposal-vote": ({ proposalId, vote }) => ({ action: `proposal.vote.${vote}`, target: proposalId }),
  "proposal-withdraw": ofProposal("proposal.withdraw"),
  "latency-report": ({ observations: [first] }) => ({
    action: "latency.report",
    target: first ? `${first.from} → ${first.to}` : "",
  }),
  drain: ofThisHub("hub.drain"),
  "group-log-repair": ({ group, step }) => ({ action: `log.${step}`, target: group }),
  "group-log-export": ({ group }) => ({ action: "log.export", target: group }),
  "hub-remove": ({ hubId }) => ({ action: "hub.remove", target: hubId }),
  undrain: ofThisHub("hub.undrain"),
  shutdown: ofThisHub("hub.shutdown"),
  "sites-write": ({ action, namespace, host }) => ({ action: `sites.${action}`, target: host ?? namespace }),
  "active-promote": ofService("service.promote"),
  "active-report": ofService("service.promotion_report"),
  "active-restore": ofService("service.restore"),
  "audit-note": ({ action, target }) => ({ action, target }),

  "active-leases": null,
  "active-list": null,
  "audit-list": null,
  "cluster-get": null,
  "cluster-list": null,
  config: null,
  "consensus-status": null,
  "gossip-stats": null,
  "group-log-get": null,
  health: null,
  "incident-end": ({ incidentId }) => ({ action: "incident.end", target: incidentId }),
  "incident-get": null,
  "incident-list": null,
  "lease-get": null,
  "lease-list": null,
  "log-read": null,
  locate: null,
  "group-list": null,
  metrics: null,
  "decisions-made": null,
  "decision-get": null,
  "decision-replay": null,
  mirror: null,
  "edge-sync": null,
  "dns-list": null,
  "dns-entrance": null,
  "notifications-list": null,
  paths: null,
  "proposal-get": null,
  "proposal-list": null,
  "registry-status": null,
  route: null,
  "service-get": null,
  "service-list": null,
  "site-hosts": null,
  "sites-backup": null,
  "sites-export": null,
  "sites-list": null,
  "sites-plan": null,
  "sites-switch": null,
  "sites-progress": null,
  "service-hosts": null,
  "sites-versions": null,
  "state-conflicts": null,
  "state-eventual-export": null,
  "state-eventual-get": null,
  "state-eventual-list": null,
  "state-get": null,
  "state-list": null,
  "state-watch": null,
  "watch-cancel": null,
  status: null,
  "test-message-report": null,
  "test-message-start": null,
  topology: null,
  "traffic-read": null,
  "cluster-use": null,
  "requests-read": null,
  "vote-statistics": null,
};

/** False for a request kind that only a newer build of the edge knows. */
export function isKnown(request: { readonly kind: string }): boolean {
  return Object.hasOwn(CHANGES, request.kind);
}

/** Returns nothing for a request that is not audited. */
export function changesOf(request: Request): Change[] {
  const change = CHANGES[request.kind] as ((request: Request) => Change) | null;
  return change ? [change(request), ...deletionsIn(request)] : [];
}

/** The target of a transaction does not show what it deletes, so the archive gets a change for each deleted key. */
function deletionsIn(request: Request): Change[] {
  if (request.kind !== "state-transaction") return [];
  const { group, writes } = request;
  const deleted = writes.filter(({ kind }) => kind !== "put").map(keysOf);
  return deleted.map((key) => ofStrongKey("state.delete")({ group, key }));
}

function keysOf(write: TransactionWrite): string {
  return write.kind === "delete-prefix" ? `${write.prefix}*` : write.key;
}
