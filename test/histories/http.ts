/** Writes the requests of a history as calls of the HTTP API. */
import { type Coordinates, unreachable } from "../../hub-core/base/types.ts";
import type { Request } from "./history.ts";
import { hubNextTo, type Subject, type Workload } from "./workload.ts";

interface HttpCall {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | null;
}

type Places = readonly { readonly region: string; readonly coordinates: Coordinates }[];

export function httpOf(workload: Workload, subject: Subject, request: Request, hubs: Places): HttpCall {
  const [method, path, body] = partsOf(workload, subject, request, hubs);
  const headers = {
    ...(body && { "content-type": "application/json" }),
    ...(request.instance !== undefined && { "if-match": `"${request.instance}"` }),
  };
  return { method, path: `/api/clusters${path}`, headers, body: body ? JSON.stringify(body) : null };
}

function partsOf(
  workload: Workload,
  { id, region, service, ttlMs }: Subject,
  request: Request,
  hubs: Places,
): [method: string, path: string, body?: object] {
  const { kind, namespace, address, metadata, window = 0 } = request;
  switch (kind) {
    case "register": {
      const inRegion = hubs.filter((hub) => hub.region === region);
      const coordinates = hubNextTo(request, inRegion)?.coordinates;
      const offer = { endpoints: [{ url: address }], services: [{ name: service }], metadata: { release: metadata } };
      const life = { ttl_ms: ttlMs, deregister_after_ms: 0 };
      return ["POST", "", { cluster_id: id, namespace, region, coordinates, ...offer, ...life }];
    }
    case "heartbeat":
      return ["PUT", `/${id}/heartbeat`, {}];
    case "drain":
    case "undrain":
      return ["POST", `/${id}/${kind}`];
    case "window": {
      const [starts_at, ends_at] = [workload.startOf(window), window].map((time) => new Date(time).toISOString());
      return ["POST", `/${id}/maintenance`, { starts_at, ends_at, replace: true }];
    }
    case "end-window":
      return ["DELETE", `/${id}/maintenance`];
    case "remove":
      return ["DELETE", `/${id}`];
    default:
      return unreachable(kind);
  }
}
