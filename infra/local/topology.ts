/** The federation file of a local planet, and the distances between its regions. */
import { LABEL_NAMES } from "../../hub-core/base/cluster-labels.ts";
import {
  type ConfigError,
  type Federation,
  type FederationCluster,
  formatError,
  parseFederationFile,
  withoutPlaceholders,
} from "../../hub-core/base/config/index.ts";
import { roundTripMs } from "../../hub-core/base/config/round-trips.ts";
import { OPEN_PATHS } from "../../hub-core/base/config/settings.ts";
import { idSchema, tagSchema, versionSchema } from "../../hub-core/base/input/schemas.ts";
import { readText, UnusablePath } from "../base/runtime/files.ts";
import { withoutKeys } from "../base/runtime/secrets.ts";

/** An ordered pair of regions and the round-trip time between them. */
export interface RegionPair {
  readonly from: string;
  readonly to: string;
  readonly rttMs: number;
}

export class InvalidTopology extends UnusablePath {
  readonly errors: readonly ConfigError[];

  constructor(file: string, errors: readonly ConfigError[]) {
    super(errors.map((error) => formatError(error, file)).join("\n"));
    this.errors = errors;
  }
}

export async function loadTopology(file: string, env: NodeJS.ProcessEnv = process.env): Promise<Federation> {
  const parsed = parseFederationFile(await readText(file), env);
  if (!parsed.ok) throw new InvalidTopology(file, parsed.errors);
  return parsed.value;
}

/** A planet listens only on loopback, so its routes and its proxy need no token unless the file says so. */
export function withOpenPaths(federation: Federation): Federation {
  const { settings } = federation;
  if (settings.security.setsOpen) return federation;
  return { ...federation, settings: { ...settings, security: { ...settings.security, open: OPEN_PATHS } } };
}

/** The configuration for the Worker. It omits keys, and also clusters, which register themselves. */
export function forWorker(federation: Federation): Federation {
  return withoutPlaceholders({
    ...federation,
    // The local runtime does not support jurisdictions.
    regions: federation.regions.map((region) => ({ ...region, jurisdiction: null })),
    clusters: [],
    settings: withoutKeys(federation.settings),
  });
}

/** Every pair of regions, in both directions. */
export function regionPairsOf(federation: Federation): RegionPair[] {
  const ids = federation.regions.map((region) => region.id);
  return ids.flatMap((from) =>
    ids.filter((to) => to !== from).map((to) => ({ from, to, rttMs: roundTripMs(federation, from, to) })),
  );
}

/** Returns why hubs would reject the cluster, or null. The API validates these fields more strictly than the file. */
export function registrationFault(cluster: FederationCluster): string | null {
  const { services } = cluster;
  const fields = [
    ...LABEL_NAMES.map((name) => [name, idSchema, [cluster[name]]] as const),
    ["version", versionSchema, services.map(({ version }) => version)],
    ["tag", tagSchema, services.flatMap(({ tags }) => tags)],
  ] as const;
  for (const [name, schema, values] of fields) {
    for (const value of values) {
      const issue = value === null ? undefined : schema.safeParse(value).error?.issues[0];
      if (issue) return `hubs refuse the ${name} ${JSON.stringify(value)}. Expected ${issue.message}`;
    }
  }
  return null;
}
