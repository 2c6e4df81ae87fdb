/** Warnings about configuration keys that are accepted but have no effect. */
import type { Sections } from "./section-schemas.ts";
import { ALWAYS_ON } from "./sections.ts";

const NODE_KEYS = [
  "site_host",
  "site_port",
  "site_processes",
  "trusted_proxies",
  "access_log",
  "public_addresses",
  "tunnel_port",
  "tunnel_url",
] as const;
const NEEDED_PORTS = [
  ["site_host", "site_port"],
  ["tunnel_url", "tunnel_port"],
] as const;
const TLS_FILES = ["cert_file", "key_file", "ca_file"] as const;

export function nodeWarnings(written: Sections): string[] {
  const unused = written.security?.tls_enabled ? [] : tlsFiles(written, "security.tls_enabled is not true");
  const { network = {} } = written;
  const withoutPort = NEEDED_PORTS.filter(([key, port]) => network[key] && !network[port]).map(
    ([key, port]) => `network.${key} has no effect without network.${port}`,
  );
  return [...switchedOff(written), ...unused, ...withoutPort];
}

export function federationWarnings(written: Sections): string[] {
  return [
    ...switchedOff(written),
    ...tlsFiles(written, "Cloudflare terminates TLS. Only mpreg start-node reads certificates"),
    ...(written.network?.seeds ? ["network.seeds has no effect, because a federation file names all hubs"] : []),
    ...NODE_KEYS.filter((key) => written.network?.[key]).map(
      (key) => `network.${key} has no effect, because only mpreg start-node reads it`,
    ),
  ];
}

function switchedOff(written: Sections): string[] {
  const keys = ALWAYS_ON.keys.filter((key) => key.resolve({ written, profile: null }) === false);
  return keys.map(({ name }) => `${name}: false has no effect, because it cannot be switched off`);
}

function tlsFiles({ security = {} }: Sections, reason: string): string[] {
  const keys = TLS_FILES.filter((key) => security[key] !== undefined).map((key) => `security.${key}`);
  if (keys.length === 0) return [];
  return [`${keys.join(", ")} ${keys.length === 1 ? "has" : "have"} no effect, because ${reason}`];
}
