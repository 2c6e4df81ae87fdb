/** The defaults of keys outside the shared sections. They are read from the results of parsing minimal files. */

import { resolveCaddy } from "../../hub-core/base/config/caddy.ts";
import type { Parsed } from "../../hub-core/base/config/config-error.ts";
import { parseFederationFile, parseNodeFile, resolveObservability } from "../../hub-core/base/config/index.ts";
import { NO_DECISIONS } from "../../hub-core/base/wire/decisions.ts";
import { type RegistrationContext, recordOf } from "../../hub-core/catalog/registry/owned/registration.ts";
import { registrationOf, registrationSchema } from "../../hub-core/catalog/registry/requests/registration-schemas.ts";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";

const PLACE = "coordinates: { latitude: 0, longitude: 0 }";

const FEDERATION_FILE = `
federation: { name: a }
regions: [{ id: a, ${PLACE} }]
hubs: [{ id: a, region: a, hub_tier: global }, { id: b, region: a, hub_tier: regional, parent_hub: a }]
clusters: [{ id: c, region: a, ${PLACE}, services: [{ name: a }] }]`;

const NODE_FILE = `node: { id: a, region: a, hub_tier: global, ${PLACE} }`;

const CLUSTER_FILE = `
cluster: { id: a, endpoints: ["https://example.com"] }
services: [{ name: a }]`;

function parsed<T>(result: Parsed<T>): T {
  if (result.ok) return result.value;
  throw new Error(JSON.stringify(result.errors));
}

const federation = parsed(parseFederationFile(FEDERATION_FILE, {}));
const { logs, traces, invocationLogs } = resolveObservability({ traces: {} });
const node = parsed(parseNodeFile(NODE_FILE, {}));
const caddy = resolveCaddy({ enabled: true });
const agent = parsed(parseClusterFile(CLUSTER_FILE, {}));
// The agent leaves some defaults to the hub. None of them depends on the context.
const record = recordOf(registrationOf(registrationSchema.parse(agent.registration)), {
  decisions: NO_DECISIONS,
} as RegistrationContext);

const seconds = (ms: number | null | undefined): number | null => (typeof ms === "number" ? ms / 1_000 : null);

/** In the units of the file. */
export const FILE_DEFAULTS: Readonly<Record<string, unknown>> = {
  "clusters[].services[].weight": federation.clusters[0]?.services[0]?.weight,
  "observability.logs.sampling_rate": logs.samplingRate,
  "observability.logs.persist": logs.persist,
  "observability.logs.invocations": invocationLogs,
  "observability.traces.sampling_rate": traces.samplingRate,
  "observability.traces.persist": traces.persist,
  "caddy.enabled": node.caddy !== null,
  "caddy.http_port": caddy?.httpPort,
  "caddy.https_port": caddy?.httpsPort,
  "caddy.acme_directory": caddy?.acmeDirectory,
  "cluster.ttl": seconds(record.ttlMs),
  "cluster.namespace": record.namespace,
  "services[].weight": record.services[0]?.weight,
  "agent.interval": seconds(agent.intervalMs),
  "agent.drain_timeout": seconds(agent.drainTimeoutMs),
};
