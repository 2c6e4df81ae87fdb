/** The requests and answers of the routes under /api/sites. */

import { z } from "@hono/zod-openapi";
import { SITE_STATES } from "../../../hub-core/apply/answers.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { HOLDS } from "../../../hub-core/services/declaration/declaration.ts";
import { declarationSchema } from "../../../hub-core/services/declaration/declaration-schema.ts";
import { siteHostSchema } from "../../../hub-core/services/declaration/host-schemas.ts";
import { OUTSIDE_STATES } from "../../../hub-core/services/declaration/observed.ts";
import { ADDRESS_VERDICTS } from "../../../hub-core/sites/outside/verdict.ts";
import { idSchema } from "../filters/http/index.ts";
import { consequencesSchema } from "../services/api/what-if.ts";
import { sitesQuerySchema } from "../services/route-parts.ts";
import { dnsRecordSchema } from "../sites/dns-records.ts";

const options = {
  dry_run: z
    .boolean()
    .default(false)
    .openapi({ description: "Report the changes and the clients that would move, and store nothing" }),
  force: z
    .boolean()
    .default(false)
    .openapi({ description: "Apply even if a working site would have no healthy cluster" }),
  take_over: z
    .boolean()
    .optional()
    .openapi({ description: "Confirms that the hubs may change the existing DNS records of new hosts" }),
  allow: z.array(idSchema).max(50_000).optional().openapi({
    description:
      "Clusters that may get requests although they are standbys, are drained, or have a stopped or replaced version. Also the registered clusters that may get a new header of `request_headers`",
  }),
};
const namespace = idSchema.default(DEFAULT_NAMESPACE);

const receipts = {
  "x-mpreg-seen": z.string().max(4_096).optional().openapi({
    description:
      "Your last `receipt` from each federation, with commas, or `none`. An apply that would overwrite later changes is refused. With `always`, that holds without a receipt too",
  }),
};

export const preferences = {
  ...receipts,
  prefer: z.string().optional().openapi({
    description:
      "With `home-pages`, an apply requests the home page from each copy. With `return=minimal`, a dry run leaves out `moves` and `failing`",
  }),
};

export const applySchema = z.strictObject({ declaration: declarationSchema, ...options }).openapi("ApplySites");

export const rollbackSchema = z
  .strictObject({
    namespace,
    version: z.int().min(1).optional().openapi({ description: "Default: the version before the current one" }),
    ...options,
  })
  .openapi("RollBackSites");

export const switchSchema = z
  .strictObject({ namespace, host: siteHostSchema, on: z.boolean() })
  .openapi("SwitchMaintenance");

export const maintenanceSchema = z
  .looseObject({
    hosts: z.array(z.string()),
    since: z.iso.datetime().nullable(),
    link: z.string().nullable().openapi({ description: "Lets a browser through until the maintenance ends" }),
    spread_ms: z.number().openapi({ description: "The time until the change applies to every visitor" }),
  })
  .openapi("SiteMaintenance");

export const siteListQuerySchema = sitesQuerySchema.extend({
  clusters: z.enum(["list", "count"]).optional().openapi({
    description: "With `count`, each service has `cluster_count` and lists only the clusters with failing endpoints",
  }),
});

export const appliedSchema = z
  .looseObject({
    namespace: z.string(),
    version: z.int().openapi({ description: "The version that is in force after the call" }),
    receipt: z.string().optional().openapi({ description: "With `x-mpreg-seen`, its value for the next apply" }),
    changed: z.boolean(),
    dry_run: z.boolean(),
    changes: z.array(
      z.object({
        action: z.enum(["add", "change", "remove"]),
        kind: z.enum(["site", "service", "cluster", "receiver", "namespace"]),
        name: z.string(),
        fields: z.array(z.object({ field: z.string(), from: z.string().nullable(), to: z.string().nullable() })),
      }),
    ),
    moves: consequencesSchema.shape.moves
      .nullable()
      .openapi({ description: "Null unless this is a dry run that is small enough to simulate" }),
    unserved: z
      .array(
        z.object({
          service: z.string(),
          hosts: z.array(z.string()),
          reasons: z.array(z.string()),
          similar_host: z
            .string()
            .optional()
            .openapi({ description: "A probable typo that replaces a host with visitors" }),
        }),
      )
      .openapi({ description: "The services that would leave a working site without a healthy cluster" }),
    stranded: z
      .array(z.object({ service: z.string(), filter: z.string().optional(), reasons: z.array(z.string()) }))
      .optional()
      .openapi({
        description:
          "In a dry run, the working services without a site, and the filters in use, that would have no healthy cluster",
      }),
    revived: z
      .array(
        z.object({
          cluster_id: z.string(),
          service: z.string(),
          hold: z.enum(HOLDS),
          reason: z.string(),
          allowed: z.boolean(),
        }),
      )
      .openapi({
        description: "The clusters that were kept from clients, and could get requests. Each must be allowed",
      }),
    recipients: z
      .array(z.object({ cluster_id: z.string(), services: z.array(z.string()), endpoints: z.array(z.string()) }))
      .optional()
      .openapi({
        description:
          "In a dry run, the registered clusters that would get a new header of `request_headers`, and that `allow` lacks",
      }),
    dropped_hosts: z
      .array(z.string())
      .openapi({ description: "The hosts that had a site, and belong to no site afterwards" }),
    failing: z.array(z.object({ cluster_id: z.string(), reason: z.string() })).openapi({
      description: "The new or changed clusters that failed one check from the edge. It tries at most ten",
    }),
    take_over: z
      .array(
        z.object({
          host: z.string(),
          present: z.array(dnsRecordSchema).nullable(),
          candidates: z.array(dnsRecordSchema),
        }),
      )
      .optional()
      .openapi({
        description: "The hosts whose DNS records the hubs begin to keep. `present` is null if it is unknown",
      }),
    home_pages: z
      .array(z.object({ cluster_id: z.string(), reason: z.string(), is_certain: z.boolean() }))
      .optional()
      .openapi({
        description:
          "With `Prefer: home-pages`, the redirect loops, refused hosts, bad certificates and redirects to a copy",
      }),
    pending: z
      .array(z.string())
      .openapi({ description: "The clusters that hubs have not yet registered, updated or removed" }),
  })
  .openapi("AppliedSites");

export const exportedSchema = z
  .looseObject({
    version: z.int(),
    declaration: z
      .looseObject({ namespace: z.string(), sites: z.array(z.unknown()), services: z.array(z.unknown()) })
      .openapi({ description: "In the form that an apply accepts. Each secret is `<stored>`" }),
  })
  .openapi("ExportedSites");

export const serviceHostsSchema = z
  .looseObject({
    services: z.array(
      z.object({
        service: z.string(),
        site: z.string(),
        host_header: z.string().optional(),
        direct: z.boolean().optional(),
        ca: z.string().optional(),
      }),
    ),
  })
  .openapi("ServiceHosts");

export const versionsSchema = z
  .looseObject({
    namespace: z.string(),
    versions: z.array(
      z.object({
        version: z.int(),
        applied_at: z.iso.datetime(),
        applied_by: z.string(),
        restores: z.int().nullable().openapi({ description: "The version to which a rollback returned" }),
        sites: z.int(),
        services: z.int(),
        clusters: z.int(),
      }),
    ),
  })
  .openapi("SiteVersions");

const state = z.enum(SITE_STATES).openapi({
  description:
    "`degraded`: only some clusters or endpoints are healthy. `down`: none is. A site is `down` if its main service is, or all its public addresses",
});

const addressSchema = z.looseObject({
  url: z.string(),
  address: z.string().nullable(),
  state: z.enum(ADDRESS_VERDICTS),
  seen: z.array(z.looseObject({ region: z.string(), state: z.enum(OUTSIDE_STATES), detail: z.string() })),
});

export const siteListSchema = z
  .looseObject({
    sites: z.array(
      z.looseObject({
        namespace: z.string(),
        hosts: z.array(z.string()),
        service: z.string().openapi({ description: "Empty if the site only redirects" }),
        redirect_to: z.string().optional(),
        maintenance_since: z.iso.datetime().optional(),
        paths: z.array(z.unknown()),
        state,
        outside: z
          .array(addressSchema)
          .optional()
          .openapi({ description: "The checks from outside, for each address" }),
      }),
    ),
    services: z.array(
      z.looseObject({
        namespace: z.string(),
        name: z.string(),
        state,
        healthy: z.int(),
        cluster_count: z.int().optional(),
        clusters: z.array(
          z.looseObject({
            cluster_id: z.string(),
            reason: z.string(),
            healthy: z.boolean(),
            serving: z.boolean(),
            withheld: z.enum(["stopped", "replaced"]).optional(),
            failing_endpoints: z.array(z.object({ url: z.string(), reason: z.string() })).optional(),
            declared: z.boolean(),
          }),
        ),
      }),
    ),
  })
  .openapi("Sites");
