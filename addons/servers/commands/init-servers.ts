/** The files and the advice of `mpreg init --server`. */
import { existsSync } from "node:fs";
import { findPlace } from "../../../hub-core/base/config/index.ts";
import { usageError } from "../../../infra/base/errors.ts";
import { ROSTER_FILE } from "../../../infra/base/layout.ts";
import { freshKey } from "../../../infra/base/runtime/secrets.ts";
import { SECRETS_FILE, SITES_FILE } from "../../../infra/cli/project.ts";
import { joinFileOf, PORTS, type Roster, type Server } from "../deploy/join-file.ts";
import { survivalOf } from "../deploy/roster.ts";
import { applicationPort, withTypedServers } from "./parse-server.ts";

export const OWN_SECRETS_TEXT = `# Add the variables that ${SITES_FILE} names, as NAME=value.\n`;

export function firstRoster(typed: readonly string[], port: string, hosts: readonly string[]): Roster {
  const servers = withTypedServers([], typed.join(" "));
  const shared = servers.find(({ address }) => hosts.includes(address));
  if (shared)
    throw usageError(`${shared.address} is a host of the site. Give the IP address of ${shared.name} instead`);
  const present = servers.map(joinFileOf).filter((file) => existsSync(file));
  if (present.length > 0) throw usageError(`this folder already has ${present.join(", ")}: use an empty folder`);
  return { secrets: [freshKey()], first: servers[0]?.name ?? "", ports: [applicationPort(port, "--port")], servers };
}

export function wroteLine(server: Server): string {
  return `wrote ${joinFileOf(server)}: for ${server.address} in ${findPlace(server.place)?.label ?? server.place}`;
}

export function joinSteps(servers: readonly Server[]): string[] {
  return [
    `Open the TCP ports ${PORTS.http}, ${PORTS.https}, ${PORTS.api} and ${PORTS.mesh}, and the UDP port ${PORTS.https}.`,
    `Copy ${servers.length > 1 ? "each" : "the"} join file to its server, and run there as root:`,
    ...servers.map((server) => `  mpreg join ${joinFileOf(server)} --install     # on ${server.address}`),
  ];
}

export function serversSummary({ servers }: Roster, hosts: readonly string[]): string {
  return [
    `wrote ${SITES_FILE}: your site. Its secrets go into ${SECRETS_FILE}`,
    ...servers.map(wroteLine),
    `wrote ${ROSTER_FILE}: the keys. Keep a copy, because git ignores it and the join files`,
    "",
    survivalOf(servers.length),
    "",
    ...joinSteps(servers),
    `Point ${hosts.join(", ")} at ${servers.map(({ address }) => address).join(", ")}.`,
    ...(servers.length > 1 ? [`Or add a dns block to ${SITES_FILE}. Without one, a dead server stays in DNS.`] : []),
    "Then run in this folder:",
    "  mpreg apply",
  ].join("\n");
}
