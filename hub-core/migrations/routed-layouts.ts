/**
 * The old layouts of the records that are also in copies of the catalog. Each layout lists the fields of today's record
 * that some release lacked. A replaced field keeps its position in the spread.
 */
import {
  clusterVariant,
  failingEndpointFields,
  latencyVariant,
  linksVariant,
  MAX_ENDPOINTS,
  MAX_SERVICES,
  METADATA_BYTES,
  NO_EXTENSION,
  offeredServiceFields,
} from "../base/wire/catalog.ts";
import { type Codec, constant, type Decoded, list, nullable, since, struct, text, variant } from "../base/wire/codec.ts";
import { withCausesInText } from "./causes-in-text.ts";

const CAUSES_SINCE = 14;

const offeredService = struct({ ...offeredServiceFields, demand: since(4, offeredServiceFields.demand, 0) });

const failingEndpoint = struct({
  ...failingEndpointFields,
  cause: since(CAUSES_SINCE, failingEndpointFields.cause, "check"),
  ejected: since(CAUSES_SINCE, failingEndpointFields.ejected, ""),
});

const today = clusterVariant.fields;
const clusterFields = {
  ...today,
  services: list(offeredService, MAX_SERVICES),
  // The JSON stays a text, so that it keeps its bytes.
  metadata: nullable(text(METADATA_BYTES)),
  registeredAt: since(7, today.registeredAt, 0),
  deregisterAfterMs: since(7, today.deregisterAfterMs, null),
  downMs: since(7, today.downMs, 0),
  checkOptions: since(8, today.checkOptions, null),
  checkViews: since(8, today.checkViews, null),
  declaredIn: since(8, today.declaredIn, 0),
  reportsReadiness: since(11, today.reportsReadiness, null),
  expiringToken: since(11, today.expiringToken, null),
  failingEndpoints: since(11, list(failingEndpoint, MAX_ENDPOINTS), []),
  decisions: since(14, today.decisions, null),
  heldSince: since(14, today.heldSince, 0),
  cause: since(CAUSES_SINCE, today.cause, null),
  checkFailure: since(CAUSES_SINCE, today.checkFailure, null),
  agent: since(CAUSES_SINCE, today.agent, "none"),
  usedSince: since(15, today.usedSince, 0),
  extension: since(16, today.extension, NO_EXTENSION),
};

const cluster = struct({ kind: constant("cluster"), ...clusterFields });
const clusterWithCauses: Codec<Decoded<typeof cluster>> = {
  write: cluster.write,
  read: (r) => (r.version < CAUSES_SINCE ? withCausesInText(cluster.read(r)) : cluster.read(r)),
};

export const oldCluster = { ...variant(clusterVariant.tag, clusterFields), layout: clusterWithCauses };

export const oldLinks = variant(linksVariant.tag, {
  ...linksVariant.fields,
  areBounds: since(13, linksVariant.fields.areBounds, false),
});

export const oldLatency = variant(latencyVariant.tag, {
  ...latencyVariant.fields,
  callers: since(13, latencyVariant.fields.callers, 0),
});
