/**
 * Every key of the sites file, under its name in the API. The file writes `NAME_ms` as the duration `NAME`, and
 * `NAME_bytes` as the size `NAME_size`. The meanings are the rows of docs/reference/SITES-FILE.md.
 */

import { z } from "zod";
import { byLabel, CLUSTER_LABELS } from "../../base/cluster-labels.ts";
import { CHECK, SHORT_CHECK } from "../../base/config/keys/check.ts";
import { endpoint, SHORT_KEYS } from "../../base/config/keys/cluster.ts";
import { type FileForm, mapping, plain, secret } from "../../base/config/keys/key.ts";
import { MAX_SERVICE_TIMEOUT_MS } from "../../base/config/proxy-limits.ts";
import { withUnit } from "../../base/config/units.ts";
import { hostHeaderSchema, requestHeadersSchema } from "../../base/input/http-schemas.ts";
import { coordinatesSchema, httpUrlSchema, idSchema, offerFields, prioritySchema } from "../../base/input/schemas.ts";
import { asFreeText, asName, asSecret, tidied } from "../../base/input/text-fields.ts";
import { DEFAULT_NAMESPACE } from "../../base/types.ts";
import { authoritiesSchema } from "./authorities.ts";
import { LIMITS, PROMOTION_TIMEOUT_MS, RECEIVER_TYPES } from "./declaration.ts";
import { dnsValue, PROVIDER_KEYS, PROVIDER_NAMES } from "./dns-providers.ts";
import { prefixSchema, siteHostSchema } from "./host-schemas.ts";
import { mailboxSchema, receiverUrlSchema, secretUrlSchema } from "./receivers.ts";
import { SERVICE_DEFAULTS } from "./service-defaults.ts";

const DAY_MS = 86_400_000;
const GIB = 1_024 ** 3;
const EDGES = { edges: true } as const;
const FILE_ONLY = { fileOnly: true } as const;

const range = (least: number, most: number): z.ZodInt => z.int().min(least).max(most);
const pageName = tidied(asName(z.string())).min(1).max(256);

const check = mapping(CHECK, SHORT_CHECK).optional();

const coordinates = mapping({
  latitude: plain(coordinatesSchema.shape.latitude, "Degrees north."),
  longitude: plain(coordinatesSchema.shape.longitude, "Degrees east."),
});

export const CLUSTER = {
  id: SHORT_KEYS.id,
  place: SHORT_KEYS.place,
  coordinates: plain(coordinates.optional(), "The position, instead of `place`.", { otherwise: "that of its hub" }),
  region: plain(idSchema.optional(), "The cluster's region.", { otherwise: "that of the nearest hub" }),
  endpoints: plain(z.array(endpoint).min(1).max(16), "Where clients and the proxy reach the cluster."),
  tunnel: plain(
    z.boolean().optional(),
    "With `true`, the agent carries the traffic through a tunnel. A sites file refuses `true`.",
    FILE_ONLY,
  ),
  check: plain(check, "The [check](#checks) that hubs run.", { otherwise: "that of its service" }),
  version: plain(offerFields.version, "The application's version, such as `2.4.0`, `blue` or a commit's hash."),
  tags: plain(offerFields.tags, "Labels by which clients can choose clusters."),
  weight: plain(offerFields.weight, "The relative share of clients among equally good clusters."),
  capacity: plain(
    offerFields.capacity,
    "The number of concurrent requests that the cluster can handle. [Previews](../operation/DRAINS.md#see-a-change-before-it-happens) use it.",
  ),
  priority: plain(
    prioritySchema.optional(),
    "The cluster gets visitors only when all clusters with a lower number are full or down.",
    {
      otherwise: "0",
    },
  ),
  ttl: SHORT_KEYS.ttl,
  deregister_after: SHORT_KEYS.deregister_after,
  namespace: plain(idSchema.optional(), "The cluster's namespace. A sites file accepts only its own.", FILE_ONLY),
  ...byLabel((name) => {
    const { meaning, example } = CLUSTER_LABELS[name];
    return plain(idSchema.optional(), `${meaning}, such as \`${example}\`.`);
  }),
};

const promotion = mapping({
  type: plain(z.enum(["webhook", "agent"]), "Calls a webhook, or runs the command of the new cluster's agent."),
  url: secret(secretUrlSchema.optional(), "The webhook's URL.", { sentTo: "its own URL" }),
  secret: secret(tidied(asSecret(z.string())).max(256).optional(), "The webhook's signing secret."),
  timeout_ms: plain(range(1_000, 600_000).optional(), "The time limit of one attempt.", {
    otherwise: withUnit(PROMOTION_TIMEOUT_MS, "milliseconds"),
  }),
});

const affinityCookie = mapping({
  domain: plain(
    asName(z.string())
      .trim()
      .toLowerCase()
      .max(253)
      .overwrite((name) => name.replace(/^\*?\.|\.$/g, ""))
      .regex(/^[a-z\d-]+(\.[a-z\d-]+)+$/, "a domain in ASCII, such as shop.example")
      .optional(),
    "The hosts in this domain share the cookie.",
    { otherwise: "each host has its own" },
  ),
  // Browsers keep no cookie for longer.
  max_age_ms: plain(
    range(1_000, 400 * DAY_MS).optional(),
    "The affinity cookie's lifetime, which starts again whenever the application sets a cookie.",
    { otherwise: "until the browser closes" },
  ),
  partitioned: plain(
    z.boolean().optional(),
    "With `true`, the cookie also works in a frame on another site. This needs HTTPS.",
    {
      otherwise: "`false`",
    },
  ),
});

/** An application that was written without MPREG in mind must not run into these defaults. */
export const SERVICE = {
  name: plain(
    idSchema,
    "The service's name. Agents, Consul's clients and Kubernetes can add clusters under this name.",
    {
      edges: true,
      identifies: "in its list",
    },
  ),
  affinity: plain(z.enum(["none", "cookie"]).default("none"), "`cookie` keeps a visitor on one usable cluster.", EDGES),
  affinity_cookie: plain(
    affinityCookie.optional(),
    "The attributes of the affinity cookie. Choose the same ones as for the application's session cookie.",
    EDGES,
  ),
  drain_time_ms: plain(
    range(0, DAY_MS).default(SERVICE_DEFAULTS.drain_time_ms),
    "How long a draining cluster keeps its visitors.",
    EDGES,
  ),
  timeout_ms: plain(
    range(100, MAX_SERVICE_TIMEOUT_MS).default(SERVICE_DEFAULTS.timeout_ms),
    "The time until a response must begin. It must exceed the application's long polls.",
    EDGES,
  ),
  max_request_bytes: plain(
    range(1_024, 5 * GIB).default(SERVICE_DEFAULTS.max_request_bytes),
    "The largest request body.",
    EDGES,
  ),
  request_headers: secret(
    requestHeadersSchema.default({}),
    "Headers that sites and [`mpreg.fetch`](../operation/SECURITY.md#refuse-requests-that-bypass-your-worker) add to each request. Health checks do not get them.",
    {
      edges: true,
      sentTo: "the service's clusters",
    },
  ),
  host_header: plain(
    // Users may take this key for the place of a secret header.
    asName(hostHeaderSchema.clone(), "name", { variables: "lenient", isUnquotable: true }).optional(),
    "The [`Host`](../sites/REQUESTS.md) and the TLS name that clusters get: `site`, `endpoint`, or a host name.",
    { edges: true, otherwise: "depends on the endpoint" },
  ),
  ca_file: plain(
    asName(z.string()).min(1).optional(),
    "A PEM file, relative to the sites file, with [authorities](../sites/REQUESTS.md#certificates) of the service's HTTPS endpoints.",
    FILE_ONLY,
  ),
  ca: plain(
    authoritiesSchema.optional(),
    "The authorities' certificates as PEM text, instead of `ca_file`. `mpreg export` uses this key.",
    EDGES,
  ),
  cache: plain(
    z.boolean().optional(),
    "With `true`, every `GET` may use [Cloudflare's cache](../sites/REQUESTS.md#cloudflares-cache). With `false`, none does.",
    { edges: true, otherwise: "only if the response allows it, and without credentials and `Range`" },
  ),
  public: plain(
    z.boolean().default(false),
    "With `true`, `mpreg.fetch` and `/proxy` use [tunnels](../guides/PRIVATE-NETWORKS.md#tunnels) and private networks, and `/proxy` adds `request_headers` for every caller with a token.",
    EDGES,
  ),
  passive_health: plain(
    z.boolean().optional(),
    "With `false`, only health checks decide whether an endpoint is used. Failures of [visitors' requests](../guides/PASSIVE-HEALTH.md) then eject no endpoint.",
    { edges: true, otherwise: "`true`" },
  ),
  last_resorts: plain(
    z.boolean().optional(),
    "With `false`, a failing cluster is no [last resort](../guides/PROXY.md#last-resorts), even if the service has no other.",
    { edges: true, otherwise: "`true`" },
  ),
  retry_with_credentials: plain(
    z.boolean().optional(),
    "With `true`, a read that got 502, 503 or 504 is [repeated](../sites/REQUESTS.md#repeated-requests) even if it has cookies or credentials.",
    { edges: true, otherwise: "`false`" },
  ),
  failover: plain(
    z.enum(["nearest", "single_active"]).optional(),
    "With `nearest`, visitors go to the best cluster that is healthy. With `single_active`, all requests go to [one cluster](../guides/SINGLE-ACTIVE.md), and the next three keys apply.",
    { edges: true, otherwise: "`nearest`", file: { read: (rule) => (rule === "nearest" ? undefined : rule) } },
  ),
  failover_after_ms: plain(
    range(0, DAY_MS).optional(),
    "How long the active cluster may be failing, drained or missing before a healthy standby replaces it. A change takes at least one lease, which is 4s with the profile `responsive`, 30s with `economy`, and otherwise 10s.",
    { otherwise: "4s with `responsive`, 1m with `economy`, otherwise 10s" },
  ),
  automatic_failover: plain(
    z.boolean().optional(),
    "With `false`, the active cluster changes only when you run `mpreg services promote`.",
    {
      otherwise: "`true`",
    },
  ),
  promotion: plain(promotion.optional(), "A [step](#promotion) that must succeed before a standby gets requests."),
  check: plain(check, "The [check](#checks) of each entry of `clusters` that has none of its own."),
  clusters: plain(z.array(mapping(CLUSTER)).max(100).default([]), "The service's [clusters](#clusters)."),
};

const path = mapping({
  prefix: plain(prefixSchema, "`/api` matches `/api` and `/api/users`, but not `/apiary` or `/API`.", {
    identifies: "in its list",
  }),
  service: plain(idSchema, "The service that gets these requests."),
  strip: plain(z.boolean().default(false), "With `true`, the service gets the path without the prefix."),
});

const whenDown = mapping({
  page: plain(
    pageName,
    "An HTML file in UTF-8 or UTF-16, relative to the sites file. It must embed its styles and images.",
  ),
});

export const SITE = {
  hosts: plain(z.array(siteHostSchema).min(1).max(100), "Host names. Each belongs to one site in the federation.", {
    edges: true,
    identifies: "in its list",
  }),
  service: plain(idSchema.optional(), "The service that gets every request which no entry of `paths` matches.", EDGES),
  redirect_to: plain(
    httpUrlSchema.optional(),
    "Instead of `service`: redirects to this URL, and keeps the path and the query.",
    EDGES,
  ),
  https_only: plain(z.boolean().optional(), "With `true`, plain HTTP is redirected to HTTPS.", {
    edges: true,
    otherwise: "`false`",
  }),
  paths: plain(
    z.array(path).max(100).default([]),
    "Path prefixes whose requests go to other services. The longest matching prefix wins.",
    EDGES,
  ),
  outside_check: plain(
    z.union([z.boolean(), httpUrlSchema], "false, or the site's URL, such as https://www.shop.example:8443").optional(),
    "The URL of the [check from outside](../sites/SITES.md#checks-from-outside). Set it if the host is a wildcard, or if the site uses another port. `false` turns the check off.",
    { otherwise: "each host" },
  ),
  delivery: plain(
    z.enum(["proxy", "dns"]).optional(),
    "With `dns`, the hosts' DNS records point directly at the service's declared clusters, and no request passes through MPREG.",
    { otherwise: "`proxy`", file: { read: (way) => (way === "proxy" ? undefined : way) } },
  ),
  fallback: plain(
    dnsValue("an IP address or a host name, without a scheme or a port").optional(),
    "The address or host name that the hubs publish in DNS while all other addresses fail their checks.",
    { otherwise: "the last records stay" },
  ),
  when_down: plain(
    whenDown.optional(),
    "Your own error page, which visitors get with the status 503 when no cluster can answer.",
    EDGES,
  ),
};

export const RECEIVER = {
  name: plain(idSchema, "The receiver's unique name.", { identifies: "in its list" }),
  type: plain(z.enum(RECEIVER_TYPES), "Its [type](../guides/NOTIFICATIONS.md#types).", { identifies: "in its list" }),
  url: secret(
    receiverUrlSchema.optional(),
    "Where messages are sent. Optional for `pagerduty`. For `email`, the SMTP server.",
    {
      sentTo: "its own URL",
    },
  ),
  secret: secret(
    tidied(asSecret(z.string())).max(256).optional(),
    "The signing secret of a webhook, or PagerDuty's integration key.",
  ),
  from: plain(mailboxSchema.optional(), "For `email`: the sender, as `ADDRESS` or `NAME <ADDRESS>`."),
  to: plain(z.array(mailboxSchema).min(1).max(20).optional(), "For `email`: the recipients.", {
    file: {
      schema: (list) =>
        z.union([mailboxSchema, list], "an e-mail address, or a list such as [a@shop.example, b@shop.example]"),
      read: (to) => to && [to].flat(),
    },
  }),
};

export const DNS = {
  provider: plain(z.enum(PROVIDER_NAMES), "How the hubs change records."),
  ...PROVIDER_KEYS,
  ttl_ms: plain(range(1_000, DAY_MS).default(60_000), "How long resolvers may keep the records."),
};

const OPTIONAL_LIST: FileForm = { schema: (list) => list.optional(), read: (list = []) => list };

export const TOP_LEVEL = {
  namespace: plain(idSchema.default(DEFAULT_NAMESPACE), "The [namespace](../operation/SECURITY.md#namespaces).", EDGES),
  sites: plain(z.array(mapping(SITE)).max(2_000), "The [sites](#sites).", { file: OPTIONAL_LIST }),
  services: plain(
    z.array(mapping(SERVICE)).max(LIMITS.services),
    "The services. Every service that a site names must be in this list.",
    {
      file: OPTIONAL_LIST,
    },
  ),
  pages: plain(
    z.record(pageName, asFreeText(z.string(), null, { variables: "none" })).default({}),
    "HTML pages by name. If `when_down.page` names an entry of this map, no file is read. Variables in these pages are not replaced.",
    EDGES,
  ),
  dns: plain(mapping(DNS).optional(), "Lets the hubs update the [public DNS records](#dns) of the sites' hosts."),
  notifications: plain(z.array(mapping(RECEIVER)).max(10).optional(), "The [receivers](#receivers) of messages.", {
    file: { read: (list?: unknown[]) => (list?.length ? list : undefined) },
  }),
};
