/** Digests that change only if a catalog is worth storing again. */
import type { CatalogView } from "../../../hub-core/base/machine/catalog-view.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { Json } from "../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../hub-core/base/wire/catalog.ts";

/**
 * The essence leaves out loads, measurements and the results of single checks, because they change all the time. Every
 * other field counts, so a new field reaches the stored copy unless it is listed here.
 */
const LEFT_OUT = {
  cluster: { load: 0, inFlight: 0, checkRttMs: 0, updatedAt: 0, reason: 0, checkFailure: 0 },
  service: { load: 0, demand: 0 },
  endpointFault: { reason: 0 },
  healthInWindow: { reason: 0, failure: 0 },
  consulCheck: { output: 0 },
} as const;

/** An update replaces few records, so most digests are known. */
const digests = new WeakMap<ClusterRecord, string>();

export function essenceOf(catalog: Pick<CatalogView, "clusters" | "forRouting">): string {
  const parts: string[] = [];
  for (const { owner, vouched, record } of catalog.clusters()) {
    if (record.services.length === 0) continue;
    // A mirror beside a hub builds the record at each read, so only the one that it stores can be a key.
    const stored = catalog.forRouting?.cluster(record.clusterId)?.record ?? record;
    const digest = digests.get(stored) ?? digestOfRecord(record);
    digests.set(stored, digest);
    parts.push(`${digest}/${owner}/${vouched}\n`);
  }
  return digestOf(parts.sort());
}

function digestOfRecord(record: ClusterRecord): string {
  const { services, failingEndpoints, extension, metadata } = record;
  const { healthInWindow } = extension;
  const lasting = {
    ...record,
    ...LEFT_OUT.cluster,
    services: services.map((service) => ({ ...service, ...LEFT_OUT.service })),
    failingEndpoints: failingEndpoints.map((fault) => ({ ...fault, ...LEFT_OUT.endpointFault })),
    extension: { ...extension, healthInWindow: healthInWindow && { ...healthInWindow, ...LEFT_OUT.healthInWindow } },
    metadata: withoutCheckOutputs(metadata),
  } satisfies Record<keyof ClusterRecord, unknown>;
  // The names would be half of the text, and a new isolate hashes every record.
  return digestOf([JSON.stringify(Object.values(lasting))]);
}

/** Users can put anything under `consul`, so its shape is not certain. */
function withoutCheckOutputs(metadata: Json): unknown {
  const consul = (metadata as { readonly consul?: { readonly checks?: unknown } | null } | null)?.consul;
  if (!Array.isArray(consul?.checks)) return metadata;
  const checks = consul.checks.map((check: object) => ({ ...check, ...LEFT_OUT.consulCheck }));
  return { ...(metadata as object), consul: { ...consul, checks } };
}

export function digestOf(parts: readonly string[]): string {
  const text = parts.join("");
  return `${hash32(text)}-${hash32(text, text.length)}`;
}
