/** The sites and the routes into private networks, as `mpreg plan` prints them. */
import type { Plan } from "../../../deploy/plan.ts";
import { table, wrapped } from "../../table.ts";

const ON_CLOUDFLARE = [
  "Without host_header, a cluster gets its endpoint's name as Host, and the site's name in x-forwarded-host.",
  "An endpoint needs a public address, unless it is behind an agent's tunnel or in one of the private_networks.",
  "A cluster whose DNS record is proxied passes the firewall rules of its zone, and can use only Cloudflare's ports.",
  "The cache stores files with a static extension as their Cache-Control says, or for 2 hours without that header. cache: false turns it off.",
  "A request body may have 100 MB, or 200 MB in a Business zone, whatever max_request_size says.",
];

const NEEDS = {
  custom_domain: "custom domain, which replaces the DNS record",
  route: "route, which keeps the DNS record and makes it proxied",
  wildcard: "route, which needs a proxied DNS record from you",
} as const;

export function siteLines(sites: Plan["sites"]): string[] {
  if (sites === null) return [];
  const direct = sites.dns_hosts.map((host) => `${host} gets no Worker. The hubs keep its DNS records.`);
  if (sites.hosts.length === 0 && direct.length > 0) return [...direct, ""];
  return [
    ...direct,
    `The script ${sites.script} serves the sites in every data centre:`,
    table(
      [
        { title: "host", value: ({ host }) => host },
        {
          title: "attached as",
          value: ({ host, attached_as }) => NEEDS[host.startsWith("*.") ? "wildcard" : attached_as],
        },
      ],
      sites.hosts,
    ),
    "On Cloudflare:",
    ...ON_CLOUDFLARE.map((fact) => wrapped(`  ${fact}`, "    ")),
    "",
  ];
}

export function privateLines({ gateway, private_networks: networks }: Plan): string[] {
  const lines = [
    ...(gateway
      ? [`Agents' tunnels end in the script ${gateway.script}${gateway.url ? `, at ${gateway.url}` : ""}.`]
      : []),
    ...networks.map(
      ({ name, tunnel_id, addresses }) =>
        `The private network ${name} has ${addresses.join(", ")}, behind the Cloudflare Tunnel ${tunnel_id}.`,
    ),
    ...(networks.length > 0
      ? ["MPREG has not been tested with this beta of Cloudflare. Run mpreg verify after deploying."]
      : []),
  ];
  return lines.length === 0 ? [] : [...lines.map((line) => wrapped(line, "  ")), ""];
}
