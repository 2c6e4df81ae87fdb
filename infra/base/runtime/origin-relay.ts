/**
 * Does for workerd what `resolveOverride` does on Cloudflare: it sends a request to one server under the name of another.
 * It carries the sites of a local planet, and those checks of a hub that need a TLS name, an authority or the mesh.
 */
import { randomUUID } from "node:crypto";
import type { MeshClient } from "../../../addons/servers/mesh/mesh-client.ts";
import { MeshFault } from "../../../addons/servers/mesh/wire.ts";
import { DESTINATION_HEADER, type Destination, FAULT_HEADER } from "../../../lib/proxy/relays.ts";
import { Unsent } from "../../../lib/proxy/transport.ts";
import { socketFault } from "../fetch-fault.ts";
import { type Incoming, ownAnswer } from "../http/incoming.ts";
import { originOf } from "../http/origin.ts";
import { HttpServer } from "../http/server.ts";
import { ClusterAnswer } from "../http/transport.ts";
import { RELAY_KEY_HEADER, type RelayLink } from "./workerd-config.ts";

const relays = new Map<string, Promise<RelayLink>>();

/** A relay lasts as long as the process. It trusts `authorities` in addition to the public ones. */
export function originRelay(authorities: readonly string[] = [], mesh?: MeshClient): Promise<RelayLink> {
  return relays.getOrInsertComputed(authorities.join(), () => open(authorities, mesh));
}

async function open(authorities: readonly string[], mesh?: MeshClient): Promise<RelayLink> {
  const key = randomUUID();
  const server = new HttpServer((incoming) =>
    // Any program of the machine can connect.
    incoming.headers.get(RELAY_KEY_HEADER) === key
      ? pass(incoming, authorities, mesh)
      : incoming.respond(ownAnswer(400, [], "")),
  );
  return { port: await server.unref().listen({ host: "127.0.0.1", port: 0 }), key };
}

async function pass(incoming: Incoming, authorities: readonly string[], mesh?: MeshClient): Promise<void> {
  const { method, target: path, headers, body } = incoming;
  const {
    origin,
    host,
    servername,
    ca,
    needsHttp2 = false,
  } = JSON.parse(String(headers.get(DESTINATION_HEADER))) as Destination;
  headers.delete(DESTINATION_HEADER);
  headers.delete(RELAY_KEY_HEADER);
  headers.set("Host", host ?? new URL(origin).host);
  const sender = mesh?.originOf(origin) ?? originOf({ url: origin, servername, ca: [...authorities, ca].join("\n") });
  const exchange = sender.send({ method, path, headers, body, isHttp2: needsHttp2, needsHttp2 });
  incoming.addEventListener("abort", () => exchange.cancel());
  try {
    new ClusterAnswer(await exchange.answer, exchange).deliver(incoming);
  } catch (error) {
    if (!(error instanceof Unsent)) return incoming.breakOff();
    const { cause } = error;
    const fault = cause instanceof MeshFault ? cause.fault : (socketFault(cause) ?? "failed");
    incoming.respond(ownAnswer(/^(tls|certificate)_/.test(fault) ? 526 : 521, [FAULT_HEADER, fault], ""));
  }
}
