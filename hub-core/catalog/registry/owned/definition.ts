/** Separates the fields that a registration or a declaration defines from those that hubs maintain. */
import type { LabelName } from "../../../base/cluster-labels.ts";
import { canonical } from "../../../base/json/canonical-json.ts";
import type { Json } from "../../../base/types.ts";
import { asCarried, type ClusterRecord, type OfferedService } from "../../../base/wire/catalog.ts";

/** A new field does not compile until its table says whether it is part of the definition. */
type IsDefined<T> = Readonly<Record<keyof T, boolean>>;

/** The id and the namespace say which cluster is defined, so callers compare them separately. */
const CLUSTER: IsDefined<ClusterRecord> = {
  region: true,
  coordinates: true,
  endpoints: true,
  services: true,
  healthCheck: true,
  ttlMs: true,
  jurisdiction: true,
  metadata: true,
  deregisterAfterMs: true,
  checkOptions: true,
  extension: true,
  kind: false,
  clusterId: false,
  incarnation: false,
  homeHub: false,
  namespace: false,
  state: false,
  reason: false,
  stateSince: false,
  rampUntil: false,
  load: false,
  inFlight: false,
  checkRttMs: false,
  maintenance: false,
  draining: false,
  directedAt: false,
  updatedAt: false,
  verified: false,
  registeredAt: false,
  downMs: false,
  checkViews: false,
  declaredIn: false,
  reportsReadiness: false,
  expiringToken: false,
  failingEndpoints: false,
  decisions: false,
  heldSince: false,
  cause: false,
  checkFailure: false,
  agent: false,
  usedSince: false,
};

const SERVICE: IsDefined<OfferedService> = {
  name: true,
  version: true,
  tags: true,
  weight: true,
  capacity: true,
  load: false,
  healthy: false,
  demand: false,
};

type Extension = ClusterRecord["extension"];

/** Labels are always defined. */
const EXTENSION: IsDefined<Omit<Extension, LabelName>> = {
  allowsLastResort: false,
  healthInWindow: false,
  unknown: false,
};

/** Returns a text that is equal for equal definitions. */
export function definitionOf(record: ClusterRecord): string {
  return canonical({
    ...pickDefined(record, CLUSTER),
    coordinates: { ...asCarried(record.coordinates) },
    services: record.services.map((service) => pickDefined(service, SERVICE)),
    extension: definedInExtension(record) as Json,
  });
}

export function definedInExtension({ extension }: ClusterRecord): Partial<Extension> {
  const isDefined = (name: string): boolean => EXTENSION[name as keyof typeof EXTENSION] ?? true;
  return Object.fromEntries(Object.entries(extension).filter(([name]) => isDefined(name)));
}

function pickDefined<T>(value: T, table: IsDefined<T>): Record<string, Json> {
  const picked: Record<string, Json> = {};
  for (const name in table) if (table[name]) picked[name] = value[name] as Json;
  return picked;
}
