/**
 * Declares each key of the sections that node and federation files share. The schemas, the resolved settings and their
 * types, the hot settings, the hubs' report and the reference are all derived from this file.
 *
 * A property has the name that code reads. The first argument of `setting` is the key that users write. A value in
 * `seconds()` is resolved to milliseconds. `declare-setting.ts` explains the options.
 */
import { z } from "zod";
import { UNHEALTHY_THRESHOLD } from "../checks/outcome.ts";
import { asFreeText, asName, tidied } from "../input/text-fields.ts";
import { versionMatcher } from "../input/version-range.ts";
import { LOG_LEVELS } from "../telemetry/log-events.ts";
import { computed, group, groupIfWritten, isWritten, requiredSetting, setting } from "./declare-setting.ts";
import {
  CONFLICT_STRATEGIES,
  GOSSIP_MODES,
  GOSSIP_STRATEGIES,
  LEAST_MESSAGE_BYTES,
  type Splits,
} from "./hub-config.ts";
import { jwksSchema } from "./jwks.ts";
import {
  DEFAULT_TIMEOUT_MS,
  MAX_ENTRANCE_ADDRESSES,
  MAX_PROXY_PROCESSES,
  MAX_REPORT_DELAY_MS,
  MAX_REQUEST_BYTES,
  MIN_FEED_INTERVAL_MS,
} from "./proxy-limits.ts";
import { retired } from "./schema-walk.ts";
import { parseSeed } from "./seeds.ts";
import { AUTHENTICATION_METHODS, HARMLESS_PATHS, OPEN_PATHS } from "./settings.ts";
import { bytes, inMs, milliseconds, seconds } from "./units.ts";
import { ipAddress, pemFile, port, secretKey } from "./value-schemas.ts";

const DAY = 86_400;

const count = (least: number, most: number): z.ZodInt => z.int().min(least).max(most);
const text = (longest: number): z.ZodString => asName(z.string()).min(1).max(longest);
const httpUrl = (): z.ZodURL => asName(z.url({ protocol: /^https?$/ }), "url");

const network = group({
  /** Maximum concurrent links of this hub across all its groups. */
  maxConnections: setting("network.max_connections_per_node", {
    // The minimum is 2, because with one link a parent could reach only one child.
    schema: count(2, 1_000),
    default: 10,
    reported: true,
    meaning: "The maximum number of links per hub.",
  }),
  connectionTimeoutMs: setting("network.connection_timeout", {
    schema: seconds(0.1, 300),
    default: 30,
    reported: true,
    meaning: "The upper limit on the time to open a link.",
  }),
  /** Links are renewed before this age, because an outgoing socket prevents eviction for only 15 minutes. */
  leaseMs: setting("network.link_lease", {
    schema: seconds(30, 900),
    default: 14 * 60,
    meaning: "A link is replaced by a new one before it reaches this age.",
  }),
  /** Interval at which an idle hub wakes for periodic work. With 0 it stays awake. */
  restMs: computed<number>(({ profile }) => (profile === "economy" ? 9_000 : 0)),
});

const gossip = group({
  intervalMs: setting("gossip.interval", {
    schema: seconds(0.1, 3_600),
    default: 1,
    profiles: { economy: 30 },
    hot: true,
    meaning:
      "The time between repair rounds, which announce unacknowledged updates again. New updates do not wait for a round.",
  }),
  fanout: setting("gossip.fanout", {
    schema: count(1, 20),
    default: 3,
    hot: true,
    meaning: "The number of peers that a repair round contacts.",
  }),
  strategy: setting("gossip.strategy", {
    schema: z.enum(GOSSIP_STRATEGIES),
    default: "hybrid",
    reported: true,
    meaning: "How a repair round selects its peers.",
  }),
  mode: setting("gossip.mode", {
    schema: z.enum(GOSSIP_MODES),
    default: "push_pull",
    reported: true,
    meaning:
      "Whether a repair round announces single updates (`push`), lets peers request ranges of updates (`pull`), or does both.",
  }),
  maxMessageBytes: setting("gossip.max_message_size", {
    schema: bytes(LEAST_MESSAGE_BYTES, 1_048_576),
    default: 65_536,
    reported: true,
    meaning: "The maximum size of a frame between hubs.",
  }),
  compression: setting("gossip.compression_enabled", {
    schema: z.boolean(),
    default: true,
    reported: true,
    meaning: "Whether large frames between regions are compressed.",
  }),
  batchSize: setting("gossip.batch_size", {
    schema: count(1, 1_000),
    default: 10,
    hot: true,
    meaning: "The maximum number of updates per message.",
  }),
  hopLimit: setting("gossip.hop_limit", {
    schema: count(1, 64),
    // A record crosses up to three groups, and a tree in a group of 21 hubs can be eight links deep.
    default: 24,
    meaning: "An update is forwarded over at most this many links. Anti-entropy delivers it to more distant hubs.",
  }),
  coalesceMs: setting("gossip.coalesce_ms", {
    schema: milliseconds(0, 1_000),
    default: 3,
    profiles: { responsive: 2, economy: 10 },
    meaning: "How long an update may wait to be batched with others.",
  }),
  antiEntropyIntervalMs: setting("gossip.anti_entropy_interval", {
    schema: seconds(1, 3_600),
    default: 30,
    profiles: { responsive: 10 },
    meaning: "The time between catalog comparisons with a peer.",
  }),
  /** Flow control window per peer. As it fills, bulk rumors are held back first, then normal ones. */
  maxInFlightBytes: setting("gossip.max_in_flight_bytes", {
    schema: bytes(4_096, 16_777_216),
    default: 262_144,
    meaning: "The unacknowledged data per peer above which low-priority updates wait.",
  }),
});

/** `profiles.ts` explains how the timers of each profile work together. */
const membership = group({
  probeIntervalMs: setting("membership.probe_interval", {
    schema: seconds(0.1, 600),
    default: 2,
    profiles: { responsive: 0.5, economy: 8.5 },
    reported: true,
    meaning: "The time between probes of other hubs.",
  }),
  probeTimeoutMs: setting("membership.probe_timeout", {
    schema: seconds(0.05, 600),
    default: 5,
    profiles: { responsive: 0.5 },
    reported: true,
    meaning: "How long a hub waits for the reply to a probe.",
  }),
  /** Lifeguard's maximum timeout. */
  suspicionTimeoutMs: setting("membership.suspicion_timeout", {
    schema: seconds(0.1, 3_600),
    default: 30,
    profiles: { responsive: 2, economy: 60 },
    reported: true,
    meaning: "How long a hub stays suspect if no other member confirms the suspicion.",
  }),
  /** It does not protect a hub whose sockets have closed and that cannot be redialled. */
  pauseToleranceMs: setting("membership.pause_tolerance", {
    schema: seconds(0, 3_600),
    default: 15,
    profiles: { responsive: 3, economy: 30 },
    reported: true,
    meaning: "A hub with open sockets may be silent for this long without being declared failed.",
  }),
  indirectProbes: setting("membership.indirect_probes", {
    schema: count(0, 10),
    default: 3,
    meaning: "The number of members that are asked to repeat a failed probe.",
  }),
  retransmitMultiplier: setting("membership.retransmit_multiplier", {
    schema: count(1, 20),
    default: 4,
    meaning: "The number of times that a membership update is sent is this value multiplied by log₁₀(members + 1).",
  }),
  /** Failed members are redialled during this time. */
  reclaimAfterMs: setting("membership.reclaim_after", {
    schema: seconds(60, 2_592_000),
    default: DAY,
    meaning: "How long failed and departed members are remembered.",
  }),
  /** It bounds the time to reconnect after a partition heals. */
  redialIntervalMs: setting("membership.redial_interval", {
    schema: seconds(0.1, 600),
    default: 2,
    profiles: { responsive: 0.5, economy: 10 },
    meaning: "The time between attempts to reconnect to a failed member.",
  }),
});

const consensus = group({
  threshold: setting("consensus.threshold", {
    schema: z.number().gt(0).max(1),
    default: 0.6,
    hot: true,
    meaning: "The share of voters that a commit needs. It must be above 0, and a majority is always required.",
  }),
  proposalTimeoutMs: setting("consensus.proposal_timeout", {
    schema: seconds(0.1, 600),
    default: 10,
    hot: true,
    meaning: "How long a write or a linearizable read may wait for its group.",
  }),
});

const registry = group({
  healthCheckIntervalMs: setting("monitoring.health_check_interval", {
    schema: seconds(0.5, 3_600),
    default: 30,
    profiles: { responsive: 2 },
    reported: true,
    meaning: "The interval of a health check that does not set its own.",
  }),
  healthCheckTimeoutMs: setting("registry.health_check_timeout", {
    schema: seconds(0.05, 300),
    default: 5,
    profiles: { responsive: 1 },
    meaning: "The timeout of a health check that does not set its own.",
  }),
  unhealthyThreshold: setting("registry.unhealthy_threshold", {
    schema: count(1, 20),
    default: UNHEALTHY_THRESHOLD,
    hot: true,
    meaning: "The number of consecutive failed checks that make a cluster `critical`.",
  }),
  healthyThreshold: setting("registry.healthy_threshold", {
    schema: count(1, 20),
    default: 2,
    hot: true,
    meaning: "The number of consecutive passed checks that make a cluster healthy again.",
  }),
  tombstoneTtlMs: setting("registry.tombstone_ttl", {
    schema: seconds(60, 2_592_000),
    default: DAY,
    meaning:
      "How long hubs still remember a deletion after all of them have [confirmed](../operation/BACKUPS.md#deletions) it.",
  }),
  /** A cluster is deregistered after it has been critical and silent for this long. */
  deregisterAfterMs: setting("registry.deregister_after", {
    schema: seconds(10, 2_592_000),
    default: 3_600,
    meaning:
      "A cluster is removed after this much [downtime](../operation/BACKUPS.md#clusters-that-are-down). A cluster that is registered with a check and no `ttl` is removed only if you set this key.",
  }),
  adoptAfterMs: setting("registry.adopt_after", {
    schema: seconds(0, 3_600),
    default: 5,
    profiles: { responsive: 2, economy: 30 },
    reported: true,
    meaning:
      "The delay between a hub's failure and the adoption of its clusters. Unless you set this key, clusters that another hub can check are adopted at once.",
  }),
  /** True if the clusters that another hub can check do not wait for `adoptAfterMs`. */
  adoptsEarly: computed((source) => !isWritten(source, "registry.adopt_after")),
  handBackPerSecond: setting("registry.hand_back_per_second", {
    schema: count(1, 1_000),
    default: 10,
    hot: true,
    meaning: "How many adopted clusters per second return to a recovered hub.",
  }),
  rampUpMs: setting("registry.ramp_up", {
    schema: seconds(0, 3_600),
    // With a check every 30 s, a copy that has restarted has its traffic back within a minute.
    default: 20,
    profiles: { responsive: 10 },
    hot: true,
    meaning:
      "The longest time in which a recovered or undrained cluster regains its full traffic. After a shorter absence, it takes as long as the absence.",
  }),
  /** Flap damping. After an initial burst, a cluster's owner publishes at most one state change per window. */
  flapWindowMs: setting("registry.flap_window", {
    schema: seconds(0, 3_600),
    default: 30,
    hot: true,
    meaning: "A flapping cluster's published state changes at most once in this time.",
  }),
});

const prefixStrategy = z.strictObject({
  prefix: asFreeText(z.string(), "line")
    .min(1)
    .max(256)
    .describe("The strategy applies to eventual keys that begin with this text. Prefixes must not overlap."),
  strategy: z
    .enum(CONFLICT_STRATEGIES)
    .describe("How concurrent writes are resolved. `consensus_required` rejects eventual writes."),
});

const state = group({
  strategies: setting("state.strategies", {
    schema: z.array(prefixStrategy).max(256),
    default: [],
    reported: true,
    meaning: "The conflict strategies of eventual keys, by their prefixes.",
  }),
  maxClockSkewMs: setting("state.max_clock_skew", {
    schema: seconds(0.1, 3_600),
    default: 60,
    reported: true,
    meaning:
      "If the timestamp of a write to an eventual key is further in the future than this, the hub logs a warning, and does not advance its own logical clock to that timestamp.",
  }),
  maxKeys: setting("state.max_keys", {
    schema: count(1, 10_000),
    default: 1_000,
    reported: true,
    meaning: "The maximum number of eventual keys, including recently deleted ones.",
  }),
});

const arm = z
  .strictObject({
    version: tidied(asName(z.string()))
      .max(64)
      .refine((text) => versionMatcher(text) !== null, "a version or a range, such as ^2, 2.x or blue")
      .optional(),
    tags: z
      .array(tidied(asName(z.string(), "tag")).min(1).max(64))
      .min(1)
      .max(16)
      .optional(),
    /** Fraction of the clients. 0.05 means one in twenty. */
    share: z.number().min(0).max(1),
  })
  .refine(
    ({ version, tags }) => version !== undefined || tags !== undefined,
    "a version or tags that select the clusters",
  );

const arms = z
  .array(arm)
  .min(1)
  .max(8)
  .refine((list) => list.reduce((sum, { share }) => sum + share, 0) <= 1 + 1e-9, "shares that add up to 1 at most");

function resolveSplits(splits: Record<string, z.output<typeof arms>>): Splits {
  const resolved = Object.entries(splits).map(([service, list]) => {
    return [service, list.map(({ version = null, tags = [], share }) => ({ version, tags, share }))] as const;
  });
  return Object.fromEntries(resolved);
}

const routing = group({
  /** Clients outside the listed shares go to the clusters that match no entry. */
  splits: setting("routing.splits", {
    schema: z.record(text(128), arms).refine((splits) => Object.keys(splits).length <= 64, "at most 64 services"),
    default: {},
    convert: resolveSplits,
    hot: true,
    meaning:
      "For each `NAMESPACE/SERVICE`, a list of [splits](../guides/ROUTING.md#splits). Each has a `share` from 0 to 1, and a `version` or `tags`. A name alone covers all namespaces.",
  }),
});

const monitoring = group({
  metricsEnabled: setting("monitoring.metrics_enabled", {
    schema: z.boolean(),
    default: true,
    meaning: "Whether a node opens its separate metrics port.",
  }),
  metricsPort: setting("monitoring.metrics_port", {
    schema: port,
    default: 9_090,
    meaning: "The port on which a node serves its metrics.",
  }),
  logLevel: setting("monitoring.log_level", {
    schema: z.enum(LOG_LEVELS),
    default: "info",
    meaning: "The lowest level that is logged.",
  }),
  auditRetentionMs: setting("monitoring.audit_retention", {
    schema: seconds(86_400, 315_360_000),
    default: 90 * DAY,
    meaning: "How long each hub keeps its administrative changes in the audit log.",
  }),
});

/** A longer time would save nothing, because the call that reports traffic also updates the catalog. */
const freshness = seconds(MIN_FEED_INTERVAL_MS / 1_000, MAX_REPORT_DELAY_MS / 1_000);

const ALWAYS_PROTECTED =
  "visits are always protected, so remove this key. If a failing check must stop a service's visits, give the service last_resorts: false";

const proxy = group({
  timeoutMs: setting("proxy.timeout", {
    schema: seconds(0.1, 600),
    default: DEFAULT_TIMEOUT_MS / 1_000,
    meaning: "The time until a response must begin, for all attempts together.",
  }),
  maxAttempts: setting("proxy.max_attempts", {
    schema: count(1, 5),
    default: 3,
    meaning: "The maximum number of clusters that receive one request.",
  }),
  /** A delay in milliseconds. `p95` uses the service's 95th percentile latency. */
  hedgeAfter: setting("proxy.hedge_after", {
    schema: z.union([z.literal("p95"), seconds(0.001, 600)]),
    default: null,
    convert: (delay) => (delay === "p95" ? delay : inMs(delay)),
    meaning:
      "If a read has no response after this time, the proxy also sends it to a second cluster. By default, it does so only [if the first is silent](../guides/PROXY.md#a-slow-read).",
  }),
  maxRequestBytes: setting("proxy.max_request_size", {
    schema: bytes(1_024, MAX_REQUEST_BYTES),
    default: MAX_REQUEST_BYTES,
    meaning: "The maximum size of a request body.",
  }),
  /** True if the file sets `registry.deregister_after`, which then also removes clusters that cannot register again. */
  removesChecked: computed((source) => isWritten(source, "registry.deregister_after")),
  retryPart: setting("proxy.retry_budget", {
    schema: z.number().min(0).max(1),
    default: 0.1,
    meaning: "The extra load that retries may cause, as a share of all requests.",
  }),
  /** Null allows private addresses only if the edge listens on loopback. */
  privateEndpoints: setting("proxy.private_endpoints", {
    schema: z.boolean(),
    default: null,
    meaning: "Whether the proxy may connect to private addresses. By default, only an edge on loopback may.",
  }),
  sandboxPages: setting("proxy.sandbox_pages", {
    schema: z.boolean(),
    // Without a sandbox, all services and the console would share one origin and its cookies.
    default: true,
    meaning: "Whether proxied pages run in a [browser sandbox](../guides/PROXY.md#browsers).",
  }),
  /** `mpreg init` of 0.6.0 wrote this key. It changes nothing, but an update names fewer changes if the file has it. */
  hasRetiredKey: setting("proxy.protect_visits", {
    schema: retired(z.boolean().refine((isOn) => isOn, ALWAYS_PROTECTED)),
    default: null,
    meaning: "",
  }),
  probes: setting("proxy.probes", {
    schema: z.boolean(),
    default: true,
    meaning:
      "Whether edges, agents and clients [time TCP handshakes](../guides/ROUTING.md#probes) with the clusters that they use, and with close alternatives.",
  }),
  /** Null leaves it to the proxy, which knows whether its calls are billed. */
  siteFreshnessMs: setting("proxy.site_freshness", {
    schema: freshness,
    default: null,
    meaning:
      "How old the [catalog of a busy site Worker](../sites/REQUESTS.md#updates-and-the-stored-catalog) may get. The default depends on the platform and the profile.",
  }),
  /** With null, an edge syncs after every request, and relies on its revocations for `REVOCATION_LEASE_MS`. */
  edgeFreshnessMs: setting("proxy.edge_freshness", {
    schema: freshness,
    default: null,
    meaning:
      "How old the [catalog of a busy edge](../operation/DEPLOYMENT.md#how-edges-follow-the-catalog) may get. A quiet edge answers without a call for three times as long, and at least 10 s. A revoked token can route and read flags for that time. Without this key, revocations take 3 s, and a quiet edge waits for a hub.",
  }),
});

const limits = group({
  maxRegionalHubs: setting("limits.max_regional_hubs", {
    schema: count(1, 50),
    default: 10,
    reported: true,
    meaning: "The maximum number of regional hubs.",
  }),
  maxChildHubs: setting("limits.max_child_hubs", {
    schema: count(1, 200),
    default: 20,
    reported: true,
    meaning: "The maximum number of local hubs per regional hub.",
  }),
  maxClusters: setting("limits.max_clusters", {
    schema: count(1, 10_000),
    default: 100,
    hot: true,
    meaning: "The maximum number of clusters that one hub owns.",
  }),
  maxGraphCacheSize: setting("limits.max_graph_cache_size", {
    schema: count(1, 100_000),
    default: 1_000,
    reported: true,
    meaning:
      "The maximum number of entries in the routing cache. A router also keeps twice as many clients' positions.",
  }),
  /** It also counts the rumors that are retained for repair. */
  maxGossipMessages: setting("limits.max_gossip_messages", {
    schema: count(100, 1_000_000),
    default: 10_000,
    reported: true,
    meaning: "The maximum number of queued gossip updates, for all peers together.",
  }),
  maxConsensusProposals: setting("limits.max_consensus_proposals", {
    schema: count(1, 10_000),
    default: 100,
    hot: true,
    meaning: "The maximum number of pending proposals per group.",
  }),
  maxStrongBytes: setting("limits.max_strong_bytes", {
    // A backup of a full group must fit into one document.
    schema: bytes(8_388_608, 50_331_648),
    default: 33_554_432,
    hot: true,
    meaning: "The maximum total size of the strong keys of each group, with their values.",
  }),
  maxRequestsPerClient: setting("limits.max_requests_per_client", {
    schema: count(10, 1_000_000),
    default: 10_000,
    meaning: "The number of requests that one client may send to an edge in ten seconds.",
  }),
  /** A burst may have ten times this number. */
  maxWritesPerSecond: setting("limits.max_writes_per_second", {
    schema: count(1, 100_000),
    default: 2_000,
    hot: true,
    meaning: "The sustained write rate that a hub allows each caller.",
  }),
  cleanupIntervalMs: setting("limits.cleanup_interval", {
    schema: seconds(1, 86_400),
    default: 300,
    meaning: "The time between [clean-ups](LIMITS.md#clean-up) of expired data.",
  }),
});

const issuerUrl = httpUrl().max(2_048);
const roles = z.array(text(128)).min(1).max(32);
/** The values are long, because a group's name may be an LDAP path. */
const claimValues = z.array(text(512)).max(64);

const ORIGIN = "an origin such as https://app.example.com, without a path, or *";
const origin = asName(z.string())
  .max(255)
  .regex(/^(\*|https?:\/\/[^/?#\s*@]+\/?)$/i, ORIGIN)
  .refine((text) => text === "*" || URL.canParse(text), ORIGIN);

/** Normalizes an origin as browsers do: lower case, no default port and no trailing slash. */
function asBrowsersSend(written: string): string {
  return written === "*" ? written : new URL(written).origin;
}

const tokenExpiryMs = setting("security.authentication.token_expiry", {
  schema: seconds(60, 31_536_000),
  default: 3_600,
  meaning: "The longest allowed lifetime of a token.",
});

const security = group({
  tlsEnabled: setting("security.tls_enabled", {
    schema: z.boolean(),
    default: null,
    meaning:
      "Whether a node's API, links and tunnels use [TLS](../operation/OWN-MACHINES.md#set-up-tls-and-tokens). Without this key they do not, and the node refuses a public address.",
  }),
  method: setting("security.authentication.method", {
    schema: z.enum(AUTHENTICATION_METHODS),
    default: "jwt",
    meaning: "`none` [turns authentication off](../operation/SECURITY.md#turn-authentication-off).",
  }),
  /** The HS256 key of user tokens. It is null if the file names none. */
  secretKey: setting("security.authentication.secret_key", {
    schema: secretKey,
    default: null,
    meaning: "The secret that signs users' tokens, with at least 16 characters. The default is `JWT_SECRET_KEY`.",
  }),
  /** Keys that still verify tokens but no longer sign them. */
  previousSecretKeys: setting("security.authentication.previous_secret_keys", {
    schema: z.array(secretKey).max(8),
    default: [],
    meaning: "Further secrets that are accepted during a [rotation](../operation/SECURITY.md#the-users-secret).",
  }),
  jwks: setting("security.authentication.jwks", {
    schema: jwksSchema,
    default: null,
    meaning: "The public keys of a token issuer (RFC 7517).",
  }),
  jwksUrl: setting("security.authentication.jwks_url", {
    schema: issuerUrl,
    default: null,
    meaning: "The URL at which an issuer publishes its public keys.",
  }),
  /** An identity provider whose tokens are valid in addition to those of `issuer`. */
  oidc: groupIfWritten("security.authentication.oidc", {
    issuer: requiredSetting("security.authentication.oidc.issuer", {
      schema: issuerUrl,
      meaning:
        "The issuer URL of your [identity provider](../operation/SECURITY.md#sign-in-with-your-identity-provider).",
    }),
    clientId: requiredSetting("security.authentication.oidc.client_id", {
      schema: text(255),
      meaning: "The id of the public client that you registered for the console.",
    }),
    audience: setting("security.authentication.oidc.audience", {
      schema: text(255),
      default: null,
      meaning: "The `aud` of access tokens that programs get from the provider.",
    }),
    scopes: setting("security.authentication.oidc.scopes", {
      schema: z.array(text(255)).min(1).max(32),
      default: ["openid", "profile", "email"],
      convert: (scopes): readonly string[] => [...new Set(["openid", ...scopes])],
      meaning: "The scopes that the console asks for. `openid` is always among them.",
    }),
  }),
  tokenExpiryMs,
  /** If null, `tokenExpiryMs` applies. */
  serviceTokenExpiryMs: setting("security.authentication.service_token_expiry", {
    schema: seconds(60, 31_536_000),
    default: null,
    convert: (ms, source) => Math.max(ms, tokenExpiryMs.resolve(source)),
    meaning: "The longest lifetime of a read-only or namespace-restricted token. The default is `token_expiry`.",
  }),
  issuer: setting("security.authentication.issuer", {
    schema: text(255),
    default: "mpreg-federation",
    meaning: "The required value of a token's `iss` claim.",
  }),
  audience: setting("security.authentication.audience", {
    schema: text(255),
    default: null,
    meaning:
      "The required value of a token's [`aud` claim](../operation/SECURITY.md#users-tokens). Without this key, a token must name `mpreg` or no application.",
  }),
  clockToleranceMs: setting("security.authentication.clock_tolerance", {
    schema: seconds(0, 300),
    default: 30,
    meaning: "How far a token's `iat` and `nbf` may lie in the future. `exp` has no tolerance.",
  }),
  rbacEnabled: setting("security.authorization.rbac_enabled", {
    schema: z.boolean(),
    default: true,
    meaning: "If false, every valid token has the role `admin`.",
  }),
  adminRoles: setting("security.authorization.admin_roles", {
    schema: roles,
    default: ["federation_admin"],
    meaning: "Role names that count as `admin`.",
  }),
  operatorRoles: setting("security.authorization.operator_roles", {
    schema: roles,
    default: ["federation_operator"],
    meaning: "Role names that count as `operator`.",
  }),
  /** Dots separate the steps to a nested claim. */
  rolesClaim: setting("security.authorization.roles_claim", {
    schema: text(255),
    default: "roles",
    meaning: "The claim that holds [roles or groups](../operation/SECURITY.md#roles), such as `realm_access.roles`.",
  }),
  roleMapping: group({
    admin: setting("security.authorization.role_mapping.admin", {
      schema: claimValues,
      default: [],
      meaning: "The values of the claim in `roles_claim` that grant `admin`.",
    }),
    operator: setting("security.authorization.role_mapping.operator", {
      schema: claimValues,
      default: [],
      meaning: "The values of the claim in `roles_claim` that grant `operator`.",
    }),
    viewer: setting("security.authorization.role_mapping.viewer", {
      schema: claimValues,
      default: [],
      meaning: "The values of the claim in `roles_claim` that grant `viewer`.",
    }),
  }),
  /** Null turns the entrypoint `Api` off. */
  highestBindingRole: setting("security.authorization.highest_binding_role", {
    schema: z.enum(["viewer", "operator", "admin"]),
    default: null,
    meaning:
      "The highest role that a [service binding](../operation/SECURITY.md#service-bindings) may have. Without this key, the entrypoint `Api` refuses every call.",
  }),
  requiresAgentTokens: setting("security.authorization.require_agent_tokens", {
    schema: z.boolean(),
    default: true,
    meaning:
      "With `false`, an operator's token can add a cluster or a tunnel that receives a service's [`request_headers`](../operation/SECURITY.md#protect-request-headers-from-registered-clusters), and so read them.",
  }),
  /** Whether the file has the key `require_agent_tokens`. */
  setsAgentTokens: computed((source) => isWritten(source, "security.authorization.require_agent_tokens")),
  /** All other paths require at least the viewer role. */
  open: setting("security.authorization.open", {
    schema: z.array(z.enum(OPEN_PATHS)).max(OPEN_PATHS.length),
    default: HARMLESS_PATHS,
    meaning:
      "The [paths that need no token](../operation/SECURITY.md#open-paths). You can add `/api/route` and `/proxy`, which `mpreg start` opens if the file lacks this key.",
  }),
  /** Whether the file has the key `open`. */
  setsOpen: computed((source) => isWritten(source, "security.authorization.open")),
  /** The other origins that may call the API from a browser. Null disables cross-origin access. */
  cors: groupIfWritten("security.cors", {
    allowedOrigins: requiredSetting("security.cors.allowed_origins", {
      schema: z.array(origin).min(1).max(64),
      convert: (origins): readonly string[] => origins.map(asBrowsersSend),
      meaning: "The origins whose pages may call the API, or `*` for all.",
    }),
    allowCredentials: setting("security.cors.allow_credentials", {
      schema: z.boolean(),
      default: false,
      meaning: "Whether browsers may send credentials.",
    }),
    maxAgeMs: setting("security.cors.max_age", {
      schema: seconds(0, 86_400),
      default: 600,
      meaning: "How long browsers may cache a preflight response.",
    }),
  }),
});

/** The settings that all hubs and edges of a file share. */
export const SETTINGS = group({
  network,
  gossip,
  membership,
  consensus,
  registry,
  state,
  routing,
  monitoring,
  proxy,
  limits,
  security,
});

export const DEFAULT_HOST = "127.0.0.1";

const seed = asName(z.string())
  .max(2_048)
  .refine(
    (text) => parseSeed(text, "http") !== null,
    "an address as in hub.example.com:8080 or https://hub.example.com",
  );

const ADDRESSES = [z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()];
const addressOrNetwork = asName(z.string()).refine(
  (text) => ADDRESSES.some((form) => form.safeParse(text).success),
  "an IP address or a network, as in 127.0.0.1 or 10.0.0.0/8",
);

/** The settings of a node's own process. `node-file.ts` reads them, and they are not part of `Settings`. */
export const NODE_SETTINGS = group({
  listenHost: setting("network.listen_host", {
    schema: text(253),
    default: DEFAULT_HOST,
    meaning: "The address on which a node listens.",
  }),
  listenPort: setting("network.listen_port", {
    schema: port,
    default: 8_080,
    meaning: "A node's port for the API and for links.",
  }),
  gossipPort: setting("network.gossip_port", {
    schema: port,
    default: null,
    meaning: "An optional alias of `listen_port`.",
  }),
  membershipPort: setting("network.membership_port", {
    schema: port,
    default: null,
    meaning: "An optional alias of `listen_port`.",
  }),
  consensusPort: setting("network.consensus_port", {
    schema: port,
    default: null,
    meaning: "An optional alias of `listen_port`.",
  }),
  proxyHost: setting("network.site_host", {
    schema: text(253),
    default: null,
    meaning: "The name or address on which `site_port` listens. The default is loopback.",
  }),
  proxyPort: setting("network.site_port", {
    schema: port,
    default: null,
    meaning:
      "A port that serves only sites, over plain HTTP, and does not depend on the hub. See [Site processes](../sites/OWN-SITES.md#site-processes).",
  }),
  tunnelPort: setting("network.tunnel_port", {
    schema: port,
    default: null,
    meaning:
      "The port on `listen_host` at which agents open [tunnels](../guides/PRIVATE-NETWORKS.md#on-your-own-servers). The port uses the node's certificate. Without this key, the node accepts no tunnels.",
  }),
  tunnelUrl: setting("network.tunnel_url", {
    schema: httpUrl(),
    default: null,
    meaning:
      "The address that agents dial, if a proxy is in front of `tunnel_port`. The default is the address of the node with that port.",
  }),
  proxyProcesses: setting("network.site_processes", {
    schema: count(1, MAX_PROXY_PROCESSES),
    default: null,
    meaning: "The number of processes that serve a node's sites. The default is one for each core.",
  }),
  accessLog: setting("network.access_log", {
    schema: asName(z.string()).min(1),
    default: null,
    meaning: "The file of a node's [access log](../sites/OWN-SITES.md#access-log).",
  }),
  publicAddresses: setting("network.public_addresses", {
    schema: z.array(ipAddress).max(MAX_ENTRANCE_ADDRESSES),
    default: [],
    meaning: "The addresses that the hubs publish in DNS for this node. The default is the host of `advertise_url`.",
  }),
  trustedProxies: setting("network.trusted_proxies", {
    schema: z.array(addressOrNetwork).max(64),
    default: [],
    meaning:
      "Addresses or networks of the proxies in front of a node. Its sites, and the [splits](../guides/ROUTING.md#splits) of its API, accept `X-Forwarded-For` and `X-Forwarded-Proto` only from these proxies. So does its `/proxy` with `X-Forwarded-Host` and `X-Forwarded-Proto`.",
  }),
  advertiseUrl: setting("network.advertise_url", {
    schema: httpUrl(),
    default: null,
    meaning: "The URL at which other machines reach a node. The default is its listen address.",
  }),
  seeds: setting("network.seeds", {
    schema: z.array(seed).max(64),
    default: [],
    meaning: "The addresses that a node dials to join the federation.",
  }),
  certFile: setting("security.cert_file", {
    schema: pemFile,
    default: null,
    meaning: "A node's certificate chain, as a PEM file.",
  }),
  keyFile: setting("security.key_file", {
    schema: pemFile,
    default: null,
    meaning: "A node's private key, as a PEM file.",
  }),
  caFile: setting("security.ca_file", {
    schema: pemFile,
    default: null,
    meaning: "Additional certificate authorities that a node trusts.",
  }),
});

const alwaysOn = {
  schema: z.boolean(),
  default: null,
  meaning: "Accepted for compatibility. `false` only causes a warning.",
};

/** Only `ineffective-keys.ts` reads these keys, because what they name cannot be switched off. */
export const ALWAYS_ON = group({
  tcpNodelay: setting("network.tcp_nodelay", alwaysOn),
  tcpKeepalive: setting("network.tcp_keepalive", alwaysOn),
  connectionPooling: setting("network.connection_pooling", alwaysOn),
});

export const SECTION_KEYS = [...NODE_SETTINGS.keys, ...SETTINGS.keys, ...ALWAYS_ON.keys];
