/** Authorization checks that need the hub's state, such as token revocations and a cluster's current namespace. */
import type { Caller } from "../../base/caller.ts";
import { covers, coversKey, foreignName, type Namespaces } from "../../base/namespaces.ts";
import { type Reply, refused } from "../../base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type Millis } from "../../base/types.ts";
import { RESERVED, revocation, schemaError } from "../../protocols/reserved-keys/keys.ts";
import { isRevocation, MAX_REVOCATIONS } from "../../protocols/reserved-keys/revocations.ts";
import type { Asked } from "../contract.ts";
import type { Hub } from "../hub.ts";
import type { Request } from "./requests.ts";

/** Returns null if the caller may make the request. */
export function refusalFor(
  hub: Pick<Hub, "agreement" | "decisions" | "registry">,
  { request, caller }: Asked,
  now: Millis,
): Reply | null {
  // The edge uses `locate` internally to forward any caller's request.
  if (request.kind === "locate") return null;
  const revoked = caller ? hub.decisions.revocations.refusal(caller, now) : null;
  if (revoked) return revoked;
  return (
    (caller?.role === "agent" ? beyondAgent(request, caller) : null) ??
    votedOutside(hub, request, caller) ??
    misusedRevocation(hub, request, caller) ??
    outsideNamespaces(hub, request, caller?.namespaces ?? null)
  );
}

/** An agent changes its own clusters and looks up services. Every other kind of request is refused (DECIDE-13). */
function beyondAgent(request: Request, { clusters: own = [], services = ["*"] }: Caller): Reply | null {
  switch (request.kind) {
    case "cluster-register":
      return request.cluster.services.reduce(
        (refusal, { name }) => refusal ?? foreignName(services, name, "service"),
        foreignName(own, request.cluster.clusterId),
      );
    case "cluster-check":
    case "cluster-heartbeat":
    case "cluster-remove":
    case "cluster-drain":
    case "cluster-undrain":
      return foreignName(own, request.clusterId);
    case "active-report":
      return foreignName(own, request.cluster_id);
    case "active-list":
    case "service-hosts":
    case "cluster-get":
    case "cluster-list":
    case "consensus-status":
    case "health":
    case "mirror":
    case "registry-status":
    case "route":
    case "site-hosts":
      return null;
    // The edge records that it has refused an admin's call.
    case "audit-note":
      return null;
    default:
      return refused(403, "forbidden", "an agent's token may only change its own clusters and look up services");
  }
}

/** Only admins may change revocations. Requests from older edges, which do not identify the caller, are refused. */
function misusedRevocation(hub: Pick<Hub, "decisions">, request: Request, caller: Caller | undefined): Reply | null {
  if ((request.kind !== "state-put" && request.kind !== "state-delete") || !isRevocation(request.key)) return null;
  if (caller?.role !== "admin")
    return refused(403, "key_reserved", "Tokens are revoked by an admin: POST /admin/revocations");
  if (request.kind === "state-delete") return null;
  const wrong = schemaError(revocation, request.value);
  if (wrong !== null) return refused(400, "invalid_decision", `${request.key}: ${wrong}`);
  const { revocations } = hub.decisions;
  if (revocations.has(request.key) || revocations.size < MAX_REVOCATIONS) return null;
  const detail = `${MAX_REVOCATIONS} revocations are stored, which is the limit. Each is kept until its expires_at, by default for the longest token lifetime. Delete those whose tokens have expired (DELETE /admin/revocations/tokens/{id}) and send expires_at with new ones. Alternatively, revoke by subject, or change the key that signs tokens, which invalidates all of them.`;
  return refused(507, "too_many_revocations", detail, { limits: { max_revocations: MAX_REVOCATIONS } });
}

/** A caller who may not write a key may not vote on it either. */
function votedOutside(hub: Pick<Hub, "agreement">, request: Request, caller: Caller | undefined): Reply | null {
  if (request.kind !== "proposal-vote" || !caller) return null;
  const proposals = hub.agreement.all().map(({ state }) => state.proposals.get(request.proposalId));
  const key = proposals.find((proposal) => proposal !== undefined)?.key;
  if (key === undefined) return null;
  if (key.startsWith(RESERVED) && caller.role !== "admin")
    return refused(
      403,
      "forbidden",
      `a vote on ${key} requires the role admin, because it changes the federation itself`,
    );
  const limit = caller.namespaces ?? null;
  return coversKey(limit, key) ? null : outside(`the proposal is about ${key}`, limit);
}

/** This has no default, so a new kind of request does not compile until it states how it keeps to namespaces. */
function outsideNamespaces(hub: Pick<Hub, "registry">, request: Request, limit: Namespaces): Reply | null {
  if (limit === null) return null;
  switch (request.kind) {
    case "cluster-register": {
      const { clusterId, namespace = DEFAULT_NAMESPACE } = request.cluster;
      if (covers(limit, namespace)) return heldOutside(hub, clusterId, limit);
      return outside(`cluster ${clusterId} would be in the namespace ${namespace}`, limit);
    }
    case "cluster-get":
    case "cluster-check":
    case "cluster-heartbeat":
    case "cluster-remove":
    case "cluster-drain":
    case "cluster-undrain":
    case "cluster-maintenance":
    case "cluster-use":
    case "cluster-maintenance-end":
      return heldOutside(hub, request.clusterId, limit);
    case "active-list":
    case "active-promote":
    case "active-report":
    case "traffic-read":
    case "requests-read":
    case "sites-list":
    case "canary-start":
    case "canary-stop":
    case "canary-clear":
    case "canary-list":
    case "incident-list":
    case "dns-list":
    case "dns-pause":
    case "notifications-list":
    case "notifications-test":
    case "sites-export":
    case "service-hosts":
    case "sites-versions":
    case "sites-progress":
    case "sites-plan":
    case "sites-switch":
    case "sites-write": {
      const { namespace } =
        request.kind === "traffic-read" || request.kind === "requests-read" ? request.query : request;
      return namespace === undefined || covers(limit, namespace)
        ? null
        : outside(`this is about the namespace ${namespace}`, limit);
    }
    // The hub compares the incident's faults with the namespaces.
    case "incident-end":
      return null;
    // The hub leaves other namespaces out of the answer.
    case "cluster-list":
    case "incident-get":
    case "lease-list":
    case "metrics":
      return null;
    // The edge checks the namespace of the keys or of the question, or filters the answer.
    case "decision-get":
    case "decision-replay":
    case "lease-get":
    case "lease-grant":
    case "lease-renew":
    case "lease-revoke":
    case "mirror":
    case "proposal-create":
    case "proposal-get":
    case "proposal-list":
    case "proposal-vote":
    case "proposal-withdraw":
    case "route":
    case "state-conflicts":
    case "state-delete":
    case "state-eventual-delete":
    case "state-eventual-get":
    case "state-eventual-list":
    case "state-eventual-put":
    case "state-get":
    case "state-list":
    case "state-put":
    case "state-transaction":
    case "state-watch":
      return null;
    // The edge requires a token that is not limited to namespaces.
    case "active-restore":
    case "audit-list":
    case "canary-export":
    case "canary-restore":
    case "config":
    case "drain":
    case "group-list":
    case "group-log-export":
    case "group-log-get":
    case "group-log-repair":
    case "hub-remove":
    case "latency-report":
    case "log-read":
    case "shutdown":
    case "sites-backup":
    case "state-advance":
    case "state-eventual-export":
    case "state-eventual-restore":
    case "test-message-start":
    case "undrain":
      return null;
    // These read data of the whole federation, or an edge sends them for its own work.
    case "active-leases":
    case "audit-note":
    case "consensus-status":
    case "decisions-made":
    case "dns-entrance":
    case "edge-sync":
    case "gossip-stats":
    case "health":
    case "latency-bounds":
    case "locate":
    case "paths":
    case "registry-status":
    case "service-get":
    case "service-list":
    case "site-hosts":
    case "status":
    case "test-message-report":
    case "topology":
    case "vote-statistics":
    case "watch-cancel":
      return null;
  }
}

function heldOutside(hub: Pick<Hub, "registry">, id: ClusterId, limit: Namespaces): Reply | null {
  const held = hub.registry.catalog.cluster(id)?.record.namespace;
  return held === undefined || covers(limit, held)
    ? null
    : outside(`cluster ${id} belongs to another namespace`, limit);
}

function outside(what: string, limit: Namespaces): Reply {
  return refused(403, "forbidden", `${what}; the token is limited to ${limit?.join(", ") || "none"}`, {
    namespaces: limit,
  });
}
