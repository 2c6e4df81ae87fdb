/** Renders a server's join file, which is a node file that needs no other file or variable. */
import { isIPv4 } from "node:net";
import { type Document, isScalar, parseDocument } from "yaml";
import { hostAndPort } from "../../../hub-core/base/config/index.ts";
import { nodeFileSchema } from "../../../hub-core/base/config/node-file.ts";
import { fieldIn, schemaAt } from "../../../hub-core/base/config/schema-walk.ts";
import { scalarFor } from "../../../hub-core/base/config/to-text.ts";
import type { Coordinates } from "../../../hub-core/base/types.ts";
import { usageError } from "../../../infra/base/errors.ts";
import { FIRST_SECURITY } from "../../../infra/deploy/first-files.ts";

export interface Server {
  /** Also the id of its hub and of its region. */
  readonly name: string;
  /** As the sites file accepts it. */
  readonly place: string;
  readonly coordinates: Coordinates;
  /** An IP address without brackets, or a host name. */
  readonly address: string;
  readonly key: string;
}

export interface Roster {
  /** The first one signs. There are several only during a rotation. */
  readonly secrets: readonly [string, ...string[]];
  readonly rotation?: number | undefined;
  /** The name of the global hub, even if its server was removed. */
  readonly first: string;
  /** The applications' ports on loopback. */
  readonly ports: readonly number[];
  readonly servers: readonly Server[];
  /** The hubs must vote before a server can have one of these names again. */
  readonly removed?: readonly string[];
}

/** The usual 8080 and 9090 are often taken by the application. */
export const PORTS = { http: 80, https: 443, api: 7_440, mesh: 7_441, site: 7_442, metrics: 7_443 } as const;

export function apiUrlOf({ address }: Pick<Server, "address">): string {
  return `https://${hostAndPort(address, PORTS.api)}`;
}

export function joinFileOf({ name }: Pick<Server, "name">): string {
  return `${name}.join`;
}

/** The keys that the user has added to the `earlier` text stay. */
export function joinText({ secrets, first, ports, servers }: Roster, server: Server, earlier = ""): string {
  const { name, coordinates, address, key } = server;
  const tier = name === first ? { hub_tier: "global" } : { hub_tier: "regional", parent_hub: first };
  const file = parseDocument(earlier);
  if (file.errors[0])
    throw usageError(`${joinFileOf(server)}: ${file.errors[0].message}. Correct the file, or delete it`);
  setAll(file, [], {
    node: { id: name, region: name, ...tier, coordinates },
    profile: "responsive",
    network: {
      listen_host: isIPv4(address) ? "0.0.0.0" : "*",
      listen_port: PORTS.api,
      advertise_url: apiUrlOf(server),
      // A hub with an empty disk asks all seeds for their data before it founds a group (RAFT-36).
      seeds: servers.filter((other) => other.name !== name).map(apiUrlOf),
      site_port: PORTS.site,
    },
    mesh: { port: PORTS.mesh, application_ports: ports, server_key: key },
    monitoring: { metrics_port: PORTS.metrics },
    security: { ...FIRST_SECURITY, authentication: { ...FIRST_SECURITY.authentication, secret_key: secrets[0] } },
  });
  if (!file.hasIn(["network", "trusted_proxies"])) file.setIn(["network", "trusted_proxies"], ["127.0.0.1"]);
  if (!file.hasIn(["caddy", "enabled"])) file.setIn(["caddy", "enabled"], true);
  file.commentBefore = ` Keep this file private, because it contains the key to all servers.\n On ${address}, run: mpreg join ${joinFileOf(server)} --install`;
  return file.toString({ lineWidth: 0 });
}

function setAll(file: Document, path: readonly string[], value: unknown): void {
  const schema = schemaAt(nodeFileSchema, path);
  if (typeof value === "string" && fieldIn(schema)?.kind === "secret") {
    const earlier = file.getIn(path, true);
    const kept = isScalar(earlier) && {
      comment: earlier.comment,
      commentBefore: earlier.commentBefore,
      anchor: earlier.anchor,
    };
    file.setIn(path, Object.assign(scalarFor(value, schema), kept));
  } else if (typeof value !== "object" || value === null || Array.isArray(value)) file.setIn(path, value);
  else for (const [key, inner] of Object.entries(value)) setAll(file, [...path, key], inner);
}
