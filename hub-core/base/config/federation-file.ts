/** The federation file, which lists all regions, hubs and clusters, and their common settings. */
import { z } from "zod";
import { type ByLabel, byLabel, CLUSTER_LABELS } from "../cluster-labels.ts";
import { asName } from "../input/text-fields.ts";
import { type Coordinates, type HubId, invariant, type RegionId, TIERS, type Tier } from "../types.ts";
import { commandsSchema } from "./commands-section.ts";
import type { Parsed } from "./config-error.ts";
import { platformUrl, scriptUrl, sharedScriptOf } from "./edge-address.ts";
import { federationContradictions } from "./federation-contradictions.ts";
import { federationWarnings } from "./ineffective-keys.ts";
import { observabilitySchema, type WrittenObservability } from "./observability.ts";
import { federationOverrides } from "./overrides.ts";
import { type PrivateNetwork, privateNetworksSchema } from "./private-networks.ts";
import { PROFILES } from "./profiles.ts";
import { readFile } from "./read-file.ts";
import { resolveSettings } from "./resolve-settings.ts";
import { sections } from "./section-schemas.ts";
import type { Settings } from "./settings.ts";
import { milliseconds } from "./units.ts";
import { coordinates, identifier } from "./value-schemas.ts";
import type { Environment } from "./variables.ts";
import { readYaml } from "./yaml-source.ts";

/** Cloudflare's location hints for placing a Durable Object. */
export const LOCATION_HINTS = [
  "wnam",
  "enam",
  "sam",
  "weur",
  "eeur",
  "apac",
  "apac-ne",
  "apac-se",
  "oc",
  "afr",
  "me",
] as const;
export type LocationHint = (typeof LOCATION_HINTS)[number];

/** Cloudflare's jurisdictions, which restrict where a Durable Object runs and stores data. */
const JURISDICTIONS = ["eu", "us", "fedramp", "fedramp-high"] as const;
export type Jurisdiction = (typeof JURISDICTIONS)[number];

const region = z.strictObject({
  id: identifier.describe("The name of the region."),
  coordinates: coordinates.describe("The location of the region."),
  location_hint: z
    .enum(LOCATION_HINTS)
    .optional()
    .describe("The area in which Cloudflare should create the region's hubs."),
  jurisdiction: z
    .enum(JURISDICTIONS)
    .optional()
    .describe("Restricts the region's hubs, their storage and a new KV namespace to a Cloudflare jurisdiction."),
  url: asName(z.url({ protocol: /^https?$/ }), "url")
    .optional()
    .describe("The base URL of the region's edge. A local planet ignores it."),
});

const hub = z.strictObject({
  id: identifier.describe("The unique name of the hub."),
  region: identifier.describe("The region that runs the hub."),
  hub_tier: z.enum(TIERS).describe("The hub's [tier](../guides/CONCEPTS.md#tiers-and-groups)."),
  parent_hub: identifier.optional().describe("The id of the parent. Every hub except the global hub needs one."),
  coordinates: coordinates.optional().describe("The location of the hub. The default is the region's location."),
  url: asName(z.url({ protocol: /^https?$/ }), "url")
    .optional()
    .describe("The base URL of a hub that is not reached through its region's edge."),
});

const service = z.strictObject({
  name: identifier.describe("The name that clients ask for."),
  version: asName(z.string()).min(1).max(128).optional().describe("The version of the service."),
  tags: z
    .array(asName(z.string(), "tag").min(1).max(128))
    .max(32)
    .optional()
    .describe("Labels by which clients can select clusters."),
  weight: z
    .int()
    .min(0)
    .max(1_000_000)
    .optional()
    .describe(
      "The relative share of clients among equally good clusters. The default differs from that of a [cluster file](#cluster-file).",
    ),
  capacity: z
    .int()
    .min(1)
    .max(1_000_000_000)
    .optional()
    .describe("The number of concurrent requests that the service can handle."),
});

const cluster = z.strictObject({
  id: identifier.describe("The name of a demo cluster. A local planet starts a small HTTP server for each."),
  region: identifier.describe("The region of the demo cluster."),
  coordinates: coordinates.describe("The location of the demo cluster."),
  services: z.array(service).min(1).max(128),
  namespace: identifier.optional().describe("The namespace of the demo cluster."),
  ...byLabel((name) =>
    asName(z.string())
      .min(1)
      .max(128)
      .optional()
      .describe(`A label, such as \`${CLUSTER_LABELS[name].example}\`, that routing requests can require.`),
  ),
});

const latency = z.strictObject({
  between: z.tuple([identifier, identifier]).describe("The ids of two regions."),
  rtt_ms: milliseconds(0.1, 2_000).describe(
    "The round-trip time between the two regions, which a local planet emulates.",
  ),
});

export const federationFileSchema = z.strictObject({
  federation: z.strictObject({
    name: identifier.describe("The name of the federation. Hubs link only to hubs of the same federation."),
    profile: z.enum(PROFILES).optional().describe("The [profile](#profiles) of all hubs."),
    workers_subdomain: asName(z.string())
      .regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, "a part of a host name")
      .optional()
      .describe(
        "Your Cloudflare account's subdomain. Regions without a `url` are served at `mpreg-REGION.SUBDOMAIN.workers.dev`. `example` is a [placeholder](COMMANDS.md#placeholder-addresses).",
      ),
    tunnels: z
      .boolean()
      .optional()
      .describe(
        "Whether `mpreg deploy` adds the gateway, in which agents' [tunnels](../guides/PRIVATE-NETWORKS.md#on-cloudflare) end. A local planet always has one.",
      ),
    tunnel_url: asName(z.url({ protocol: /^https?$/ }), "url")
      .optional()
      .describe("A custom domain for the gateway, instead of its workers.dev address. It implies `tunnels: true`."),
  }),
  profile: z
    .enum(PROFILES)
    .optional()
    .describe("The [profile](#profiles). In a federation file, this is an alias of `federation.profile`."),
  regions: z.array(region).min(1).max(50),
  hubs: z.array(hub).min(1).max(2_000),
  clusters: z.array(cluster).max(20_000).optional(),
  latency: z.array(latency).max(2_500).optional(),
  observability: observabilitySchema.optional(),
  private_networks: privateNetworksSchema.optional(),
  commands: commandsSchema.optional(),
  ...sections,
});

export type FederationFileInput = z.infer<typeof federationFileSchema>;

export interface FederationRegion {
  readonly id: RegionId;
  readonly coordinates: Coordinates;
  readonly locationHint: LocationHint | null;
  readonly jurisdiction: Jurisdiction | null;
  readonly url: string | null;
}

export interface FederationHub {
  readonly id: HubId;
  readonly region: RegionId;
  readonly tier: Tier;
  readonly parent: HubId | null;
  readonly coordinates: Coordinates;
  /** Null if the hub is reached through its region's edge. */
  readonly url: string | null;
}

export interface FederationService {
  readonly name: string;
  readonly version: string | null;
  readonly tags: readonly string[];
  readonly weight: number;
  readonly capacity: number | null;
}

export interface FederationCluster extends ByLabel<string | null> {
  readonly id: string;
  readonly region: RegionId;
  readonly coordinates: Coordinates;
  readonly services: readonly FederationService[];
  readonly namespace: string | null;
}

/** A resolved federation file. It must be plain JSON, because it is passed to the edges serialized. */
export interface Federation {
  readonly name: string;
  readonly regions: readonly FederationRegion[];
  readonly hubs: readonly FederationHub[];
  readonly clusters: readonly FederationCluster[];
  /** Round trips between regions, each pair once. */
  readonly latency: readonly { readonly between: readonly [RegionId, RegionId]; readonly rttMs: number }[];
  readonly settings: Settings;
  /** Only deployments use it. `resolveObservability` applies the defaults. */
  readonly observability?: WrittenObservability;
  /** Present if a deployment includes the gateway. `url` is null if the file gives no way to know it. */
  readonly gateway?: { readonly url: string | null };
  readonly privateNetworks?: readonly PrivateNetwork[];
  /** Warnings about keys that have no effect. Absent if there are none. */
  readonly warnings?: readonly string[];
}

export function parseFederationFile(text: string, env: Environment): Parsed<Federation> {
  const read = readFile(text, env, "federation", federationFileSchema, federationOverrides(env), (input) =>
    federationContradictions(input, settingsOf(input)),
  );
  return read.ok ? { ok: true, value: resolveFederation(read.value) } : read;
}

/** Returns the file as JSON without substituting variables, or undefined if it is not valid YAML. */
export function writtenFederation(text: string): unknown {
  return readYaml(text, null, federationFileSchema).value;
}

function settingsOf(input: FederationFileInput): Settings {
  return resolveSettings(input, input.profile ?? input.federation.profile ?? null);
}

function resolveFederation(input: FederationFileInput): Federation {
  const {
    name,
    workers_subdomain: subdomain,
    tunnel_url: tunnelUrl,
    tunnels = tunnelUrl !== undefined,
  } = input.federation;
  const gatewayUrl =
    tunnelUrl?.replace(/\/+$/, "") ?? (subdomain && scriptUrl(sharedScriptOf("tunnels", name), subdomain));
  const warnings = federationWarnings(input);
  const places = new Map(input.regions.map((entry) => [entry.id, entry.coordinates]));
  return {
    name,
    regions: input.regions.map((entry) => ({
      id: entry.id,
      coordinates: entry.coordinates,
      locationHint: entry.location_hint ?? null,
      jurisdiction: entry.jurisdiction ?? null,
      url: entry.url?.replace(/\/+$/, "") ?? (subdomain === undefined ? null : platformUrl(entry.id, subdomain)),
    })),
    hubs: input.hubs.map((entry) => ({
      id: entry.id,
      region: entry.region,
      tier: entry.hub_tier,
      parent: entry.parent_hub ?? null,
      coordinates: entry.coordinates ?? regionCoordinates(places, entry.region),
      url: entry.url?.replace(/\/+$/, "") ?? null,
    })),
    clusters: (input.clusters ?? []).map((entry) => ({
      id: entry.id,
      region: entry.region,
      coordinates: entry.coordinates,
      services: entry.services.map((offered) => ({
        name: offered.name,
        version: offered.version ?? null,
        tags: offered.tags ?? [],
        weight: offered.weight ?? 100,
        capacity: offered.capacity ?? null,
      })),
      namespace: entry.namespace ?? null,
      ...byLabel((name) => entry[name] ?? null),
    })),
    latency: (input.latency ?? []).map((pair) => ({ between: pair.between, rttMs: pair.rtt_ms })),
    settings: settingsOf(input),
    ...(input.observability && { observability: input.observability }),
    ...(tunnels && { gateway: { url: gatewayUrl ?? null } }),
    ...(input.private_networks && { privateNetworks: input.private_networks }),
    ...(warnings.length > 0 && { warnings }),
  };
}

function regionCoordinates(places: ReadonlyMap<RegionId, Coordinates>, region: RegionId): Coordinates {
  const found = places.get(region);
  invariant(found !== undefined, "every hub's region was checked to exist");
  return found;
}
