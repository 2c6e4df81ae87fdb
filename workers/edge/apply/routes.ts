/** Routes that apply, export, list and roll back the declarations of sites. */
import { createRoute } from "@hono/zod-openapi";
import type { Applied, Maintenance } from "../../../hub-core/apply/answers.ts";
import type { AnswerTo } from "../../../hub-core/hub/index.ts";
import { requires } from "../filters/auth/index.ts";
import { body, idempotencyHeader, jsonOf, problems, sendProblem } from "../filters/http/index.ts";
import { ask, type HubContext } from "../hub-client/index.ts";
import {
  inOwnNamespace,
  namespaceQuerySchema,
  newRoutes,
  reading,
  sendReply,
  writing,
} from "../services/route-parts.ts";
import { delaysAt } from "../services/traffic/cluster-use.ts";
import { apply, switchMaintenance } from "./apply.ts";
import { withCounts } from "./counted-list.ts";
import {
  appliedSchema,
  applySchema,
  exportedSchema,
  maintenanceSchema,
  preferences,
  rollbackSchema,
  serviceHostsSchema,
  siteListQuerySchema,
  siteListSchema,
  switchSchema,
  versionsSchema,
} from "./schemas.ts";

const postApply = createRoute({
  ...writing,
  operationId: "applySites",
  path: "/api/sites/apply",
  summary: "Make the sites, services and clusters of a namespace equal to a declaration",
  request: { headers: idempotencyHeader.extend(preferences), body: body(applySchema) },
  responses: { 200: jsonOf<Applied>()(appliedSchema, "What changed, or would change"), ...problems },
});

const postRollback = createRoute({
  ...writing,
  operationId: "rollBackSites",
  path: "/api/sites/rollback",
  summary: "Apply an earlier version again",
  request: { headers: idempotencyHeader.extend(preferences), body: body(rollbackSchema) },
  responses: { 200: jsonOf<Applied>()(appliedSchema, "What changed, or would change"), ...problems },
});

const postMaintenance = createRoute({
  ...writing,
  operationId: "switchSiteMaintenance",
  path: "/api/sites/maintenance",
  summary: "Show a site's when_down page on purpose, or open the site again",
  request: { headers: idempotencyHeader, body: body(switchSchema) },
  responses: {
    200: jsonOf<Maintenance & { spread_ms: number }>()(maintenanceSchema, "The site's new state"),
    ...problems,
  },
});

const getSites = createRoute({
  ...reading,
  operationId: "listSites",
  path: "/api/sites",
  summary: "List sites and their services, with their health",
  request: { query: siteListQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"sites-list">>()(siteListSchema, "The sites"), ...problems },
});

const getExport = createRoute({
  ...reading,
  operationId: "exportSites",
  path: "/api/sites/export",
  summary: "Get the declaration of a namespace, without its secrets",
  request: { query: namespaceQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"sites-export">>()(exportedSchema, "The declaration"), ...problems },
});

const getVersions = createRoute({
  ...reading,
  operationId: "listSiteVersions",
  path: "/api/sites/versions",
  summary: "List the kept versions of a namespace",
  request: { query: namespaceQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"sites-versions">>()(versionsSchema, "The versions, newest first"), ...problems },
});

const getHosts = createRoute({
  ...reading,
  middleware: requires("viewer", "agent"),
  operationId: "listServiceHosts",
  path: "/api/sites/hosts",
  summary: "List the host under which each service of a site is checked",
  request: { query: namespaceQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"service-hosts">>()(serviceHostsSchema, "The services"), ...problems },
});

function prefers({ req }: Pick<HubContext, "req">, preference: string): boolean {
  return (req.header("prefer") ?? "")
    .toLowerCase()
    .split(/[\s,;]+/)
    .includes(preference);
}

export const siteRoutes = newRoutes()
  .openapi(postApply, async (c) => {
    const { declaration, dry_run: dryRun, force, allow, take_over: takeOver } = c.req.valid("json");
    const reply = await apply(c, {
      namespace: declaration.namespace,
      wanted: { kind: "apply", declaration },
      visitsHomePages: prefers(c, "home-pages"),
      isBrief: dryRun && prefers(c, "return=minimal"),
      seen: c.req.header("x-mpreg-seen")?.split(/[ ,]+/),
      dryRun,
      force,
      allow,
      takeOver,
    });
    return sendReply(c, reply);
  })
  .openapi(postRollback, async (c) => {
    const {
      namespace,
      version,
      dry_run: dryRun,
      force,
      allow,
      take_over: takeOver,
    } = inOwnNamespace(c, c.req.valid("json"));
    const seen = c.req.header("x-mpreg-seen")?.split(/[ ,]+/);
    const wanted = { kind: "rollback", version } as const;
    const isBrief = dryRun && prefers(c, "return=minimal");
    return sendReply(c, apply(c, { namespace, wanted, seen, dryRun, isBrief, force, allow, takeOver }));
  })
  .openapi(postMaintenance, async (c) => {
    const reply = await switchMaintenance(c, inOwnNamespace(c, c.req.valid("json")));
    return reply.ok ? c.json({ ...reply.value, spread_ms: delaysAt(c).spread_ms }, 200) : sendProblem(c, reply.problem);
  })
  .openapi(getSites, async (c) => {
    const { namespace, clusters } = c.req.valid("query");
    const reply = await ask(c, { kind: "sites-list", namespace });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(clusters === "count" ? withCounts(reply.value) : reply.value, 200);
  })
  .openapi(getExport, (c) => sendReply(c, ask(c, { kind: "sites-export", ...inOwnNamespace(c, c.req.valid("query")) })))
  .openapi(getHosts, (c) => sendReply(c, ask(c, { kind: "service-hosts", ...inOwnNamespace(c, c.req.valid("query")) })))
  .openapi(getVersions, (c) =>
    sendReply(c, ask(c, { kind: "sites-versions", ...inOwnNamespace(c, c.req.valid("query")) })),
  );
