/** The federation file, which lists all regions, hubs and clusters, and their common settings. */
import { z } from "zod";
import { type ByLabel, byLabel } from "../cluster-labels.ts";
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
import { sections } from "./sections.ts";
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
  id: identifier,
  coordinates,
  location_hint: z.enum(LOCATION_HINTS).optional(),
  jurisdiction: z.enum(JURISDICTIONS).optional(),
  /** Base URL of the region's edge. `mpreg start` uses its own local URLs instead. */
  url: asName(z.url({ protocol: /^https?$/ }), "url").optional(),
});

const hub = z.strictObject({
  id: identifier,
  region: identifier,
  hub_tier: z.enum(TIERS),
  parent_hub: identifier.optional(),
  /** Defaults to the region's coordinates. */
  coordinates: coordinates.optional(),
  /** Base URL of the hub, when it is not behind its region's edge. */
  url: asName(z.url({ protocol: /^https?$/ }), "url").optional(),
});

const service = z.strictObject({
  name: identifier,
  version: asName(z.string()).min(1).max(128).optional(),
  tags: z.array(asName(z.string(), "tag").min(1).max(128)).max(32).optional(),
  weight: z.int().min(0).max(1_000_000).optional(),
  capacity: z.int().min(1).max(1_000_000_000).optional(),
});

const cluster = z.strictObject({
  id: identifier,
  region: identifier,
  coordinates,
  services: z.array(service).min(1).max(128),
  namespace: identifier.optional(),
  ...byLabel(() => asName(z.string()).min(1).max(128).optional()),
});

const latency = z.strictObject({
  between: z.tuple([identifier, identifier]),
  rtt_ms: milliseconds(0.1, 2_000),
});

export const federationFileSchema = z.strictObject({
  federation: z.strictObject({
    name: identifier,
    profile: z.enum(PROFILES).optional(),
    /** The account's workers.dev subdomain. A region without a `url` is at mpreg-{region}.{subdomain}.workers.dev. */
    workers_subdomain: asName(z.string())
      .regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, "a part of a host name")
      .optional(),
    /** Whether a deployment includes the gateway. `tunnel_url` implies it. */
    tunnels: z.boolean().optional(),
    tunnel_url: asName(z.url({ protocol: /^https?$/ }), "url").optional(),
  }),
  profile: z.enum(PROFILES).optional(),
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
