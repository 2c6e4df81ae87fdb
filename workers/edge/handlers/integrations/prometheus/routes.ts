/** Prometheus HTTP service discovery for edges, hubs and clusters. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { edgeUrl } from "../../../../../durable-objects/links/index.ts";
import { isHttp } from "../../../../../hub-core/base/network/endpoint-address.ts";
import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { refusalOfRevoked, requires } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import { choice, problems, refuseInvalid, sendProblem } from "../../../filters/http/index.ts";
import { ask, type HubContext, NEAREST, refusePartial } from "../../../hub-client/index.ts";

const TARGET_KINDS = ["edge", "hub", "cluster"] as const;
type TargetKind = (typeof TARGET_KINDS)[number];

const MOST_IN_A_PAGE = 1_000;

const getTargets = createRoute({
  operationId: "listPrometheusTargets",
  method: "get",
  path: "/sd/prometheus",
  tags: ["Health"],
  summary: "List edges, hubs or clusters for Prometheus HTTP service discovery",
  description:
    "The default `kind` is `edge`. An edge serves the metrics of all its hubs. Scrape `kind=cluster` in a job without an MPREG token, because Prometheus sends a job's token to every target.",
  middleware: requires("viewer"),
  request: { query: z.object({ kind: choice(TARGET_KINDS).optional() }) },
  responses: {
    200: {
      description: "Targets with their labels",
      content: {
        "application/json": {
          schema: z
            .array(z.object({ targets: z.array(z.string()), labels: z.record(z.string(), z.string()) }))
            .openapi("ScrapeTargets"),
        },
      },
    },
    ...problems,
  },
});

export const discoveryRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(
  getTargets,
  async (c) => {
    // A list has only one kind, because Prometheus sends the job's token to every target.
    const { kind = "edge" } = c.req.valid("query");
    // The configured edges are listed even if no hub answers, so check for revocation explicitly.
    const revoked = kind === "edge" ? await refusalOfRevoked(c) : null;
    if (revoked) return revoked;
    const groups = await targetsOf(c, kind);
    if (!groups.ok) return sendProblem(c, groups.problem);
    return c.json(
      groups.value.map(({ targets, labels }) => ({ targets: [...targets], labels: { ...labels } })),
      200,
    );
  },
);

async function targetsOf(c: HubContext, kind: TargetKind): Promise<Reply<TargetGroup[]>> {
  if (kind === "cluster") return clusters(c);
  const found = await findHubs(c);
  return found.ok ? answered(kind === "edge" ? edges(found.value) : hubs(found.value)) : found;
}

interface FoundHub extends Pick<AnswerTo<"registry-status">["hubs"][number], "hub_id" | "tier" | "region"> {
  readonly hasLeft: boolean;
  /** The base URL of its edge. */
  readonly url: string;
  /** True if the hub has an edge of its own, and does not share that of its region. */
  readonly isNode: boolean;
}

/** Joins the configured hubs, which must also be monitored during an outage, with those that only the catalog knows. */
async function findHubs(c: HubContext): Promise<Reply<FoundHub[]>> {
  const { federation, hosted, regionUrls } = c.env.deployment;
  const reply = await ask(c, { kind: "registry-status" }, { to: NEAREST });
  // A node's file names no other node. Prometheus keeps its targets after an error, but not after a shorter list.
  const isOnNode = federation.hubs.some(({ id, url }) => url && hosted.includes(id));
  if (!reply.ok && (isOnNode || !["hub_unreachable", "hub_left"].includes(reply.problem.code))) return reply;
  if (reply.ok && reply.synced === false && isOnNode) return refusePartial();
  const missing = reply.ok && isOnNode ? (reply.value.missing_hubs ?? []) : [];
  const { hubs: known = [], removed_regions: removed = [] } = reply.ok ? reply.value : {};
  if (missing.some((id) => !known.some(({ hub_id }) => hub_id === id))) return refusePartial(missing);
  // A region without a URL is reached through this edge, whose target must keep its own region.
  const ownFirst = federation.hubs.toSorted((a, b) => Number(hosted.includes(b.id)) - Number(hosted.includes(a.id)));
  const found = ownFirst.map(({ id, tier, region, url }): FoundHub => {
    const hasLeft = known.some(({ hub_id, state }) => hub_id === id && state === "left");
    // Prometheus already reaches this node, perhaps at another address than its peers do.
    const advertised = url && !hosted.includes(id) ? edgeUrl(url) : null;
    const edge = advertised ?? regionUrls.get(region) ?? new URL(c.req.url).origin;
    return { hub_id: id, tier, region, hasLeft, url: edge, isNode: Boolean(url) };
  });
  const joined = known.filter(({ hub_id, state }) => state !== "left" && !found.some((hub) => hub.hub_id === hub_id));
  for (const { hub_id, tier, region } of joined) {
    const { reply: located } = await c.env.hubs.ask({ kind: "locate", hubId: hub_id });
    if (!located.ok && located.problem.status >= 500) return located;
    const url = located.ok ? edgeUrl(located.value.address) : null;
    if (url !== null) found.push({ hub_id, tier, region, hasLeft: false, url, isNode: true });
  }
  return answered(found.filter(({ region }) => !removed.includes(region)));
}

/** A node's target names its hub, so that an alert can tell which node of a region was stopped on purpose. */
function edges(found: readonly FoundHub[]): TargetGroup[] {
  return [...Map.groupBy(found, ({ url }) => url)].map(([url, behind]) => {
    const { region, hub_id, isNode } = behind[0] as FoundHub;
    return targetAt(url, "edge", { region, ...(isNode && behind.length === 1 && { hub: hub_id }) });
  });
}

function hubs(found: readonly FoundHub[]): TargetGroup[] {
  return found.flatMap(({ hub_id, tier, region, url, hasLeft }) =>
    hasLeft ? [] : targetAt(`${url}/hubs/${encodeURIComponent(hub_id)}`, "hub", { region, hub: hub_id, tier }),
  );
}

async function clusters(c: HubContext): Promise<Reply<TargetGroup[]>> {
  const value: TargetGroup[] = [];
  let cursor: string | undefined;
  for (;;) {
    const question = { kind: "cluster-list", limit: MOST_IN_A_PAGE, ...(cursor !== undefined && { cursor }) } as const;
    const reply = await ask(c, question, { to: NEAREST });
    if (!reply.ok) return reply;
    const page = reply.value;
    if (reply.synced === false || page.missing_hubs) return refusePartial(page.missing_hubs);
    for (const { cluster_id, hub_id, region, endpoints } of page.clusters) {
      const labels = { region, hub: hub_id, cluster: cluster_id };
      value.push(...endpoints.filter(({ url }) => isHttp(url)).map(({ url }) => targetAt(url, "cluster", labels)));
    }
    if (page.next_cursor === null) return { ...reply, value };
    cursor = page.next_cursor;
  }
}

interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/** `url` is the base URL, without `/metrics`. Prometheus drops labels that begin with `__` after relabelling. */
function targetAt(url: string, kind: TargetKind, labels: Readonly<Record<string, string>>): TargetGroup {
  const { host, protocol, pathname } = new URL(url);
  return {
    targets: [host],
    labels: {
      __scheme__: protocol.slice(0, -1),
      __metrics_path__: `${decodePath(pathname.replace(/\/$/, ""))}/metrics`,
      __meta_mpreg_kind: kind,
      ...labels,
    },
  };
}

/** Prometheus encodes the path itself. A label must be UTF-8, so other bytes stay as they are. */
function decodePath(path: string): string {
  return path.replace(/(%[\da-f]{2})+/gi, (escapes) => {
    try {
      return decodeURIComponent(escapes);
    } catch {
      return escapes;
    }
  });
}
