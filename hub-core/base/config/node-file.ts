/** The node file, which configures one hub that runs as its own process. */
import { z } from "zod";
import { isLoopback } from "../network/public-host.ts";
import { type HubIdentity, TIERS } from "../types.ts";
import { type CaddySettings, caddySection, resolveCaddy } from "./caddy.ts";
import type { Parsed } from "./config-error.ts";
import { nodeWarnings } from "./ineffective-keys.ts";
import { type NodeOverrides, nodeOverrides } from "./overrides.ts";
import { PROFILES } from "./profiles.ts";
import { type Contradiction, readFile } from "./read-file.ts";
import { resolveSettings } from "./resolve-settings.ts";
import { sectionContradictions } from "./section-contradictions.ts";
import { sections } from "./section-schemas.ts";
import { DEFAULT_HOST, NODE_SETTINGS } from "./sections.ts";
import { parseSeed, type Scheme, type Seed } from "./seeds.ts";
import type { Settings } from "./settings.ts";
import { coordinates, identifier, port, secretKey } from "./value-schemas.ts";
import type { Environment } from "./variables.ts";

export const nodeFileSchema = z.strictObject({
  node: z.strictObject({
    id: identifier.describe("The unique name of the hub."),
    region: identifier.describe("The region to which the hub belongs."),
    hub_tier: z.enum(TIERS).describe("The hub's [tier](../guides/CONCEPTS.md#tiers-and-groups)."),
    coordinates: coordinates.describe("The location of the hub."),
    parent_hub: identifier.optional().describe("The id of the parent. Every hub except the global hub needs one."),
  }),
  mesh: z
    .strictObject({
      port: port.describe(
        "The port on `listen_host` at which other nodes reach this node's applications, as `http://ADDRESS.node.internal:PORT`. It is the same on all nodes. With `mesh`, the node serves HTTPS with a certificate that it derives from the signing secret.",
      ),
      application_ports: z
        .array(port)
        .max(256)
        .describe("The loopback ports of this node that other nodes may reach through `mesh.port`."),
      server_key: secretKey.describe(
        "A secret that belongs to this server alone. `mpreg rotate-key` uses it to send the server a new signing secret.",
      ),
    })
    .optional(),
  caddy: caddySection.optional(),
  profile: z
    .enum(PROFILES)
    .optional()
    .describe("The [profile](#profiles). In a federation file, this is an alias of `federation.profile`."),
  ...sections,
});

type NodeFileInput = z.infer<typeof nodeFileSchema>;
type NodeSettings = ReturnType<typeof NODE_SETTINGS.resolve>;

export interface NodePorts {
  readonly listen: number;
  /** Additional ports on which the node accepts peer WebSockets. */
  readonly gossip: number | null;
  readonly membership: number | null;
  readonly consensus: number | null;
  readonly metrics: number | null;
}

/** Paths of PEM files, as they are written in the node file. */
export interface TlsFiles {
  /** Set if the node makes its own certificate, as a part of a mesh. */
  readonly isDerived?: true;
  /** Null: the node serves plain HTTP, unless `isDerived`. */
  readonly keyPair: { readonly cert: string; readonly key: string } | null;
  readonly ca: string | null;
}

export interface NodeFile {
  readonly hub: HubIdentity;
  readonly listenHost: string;
  readonly ports: NodePorts;
  /** Null if the node accepts no tunnels. Without `url`, agents use the host of the node's edge with `port`. */
  readonly tunnels: { readonly port: number; readonly url: string | null } | null;
  readonly sites: {
    /** Where the proxy's processes have a port of their own, if they have one. */
    readonly host: string;
    readonly port: number | null;
    /** Null: one for each core. */
    readonly processes: number | null;
    readonly trustedProxies: readonly string[];
    readonly accessLog: string | null;
    readonly publicAddresses: readonly string[];
  };
  readonly caddy: CaddySettings | null;
  readonly mesh: {
    readonly port: number;
    readonly applicationPorts: readonly number[];
    readonly serverKey: string;
  } | null;
  readonly seeds: readonly Seed[];
  readonly tls: TlsFiles;
  readonly settings: Settings;
  /** Warnings about keys that have no effect. */
  readonly warnings: readonly string[];
}

/**
 * Parses and validates a node file. `env` provides `${NAME}` variables and `MPREG_*` overrides. `flags` take precedence
 * over both.
 */
export function parseNodeFile(text: string, env: Environment, flags: NodeOverrides = {}): Parsed<NodeFile> {
  const read = readFile(text, env, "node", nodeFileSchema, nodeOverrides(env, flags), nodeContradictions);
  return read.ok ? { ok: true, value: resolveNode(read.value) } : read;
}

function nodeSettingsOf(input: NodeFileInput): NodeSettings {
  return NODE_SETTINGS.resolve({ written: input, profile: input.profile ?? null });
}

function resolveNode(input: NodeFileInput): NodeFile {
  const settings = resolveSettings(input, input.profile ?? null);
  const own = nodeSettingsOf(input);
  const tls = tlsFilesOf(input, own);
  const scheme = schemeOf(tls);
  return {
    hub: {
      hubId: input.node.id,
      tier: input.node.hub_tier,
      region: input.node.region,
      coordinates: input.node.coordinates,
      parent: input.node.parent_hub ?? null,
      address: (own.advertiseUrl ?? `${scheme}://${hostAndPort(own.listenHost, own.listenPort)}`).replace(/\/+$/, ""),
    },
    listenHost: own.listenHost,
    ports: {
      listen: own.listenPort,
      gossip: own.gossipPort,
      membership: own.membershipPort,
      consensus: own.consensusPort,
      metrics: settings.monitoring.metricsEnabled ? settings.monitoring.metricsPort : null,
    },
    tunnels: own.tunnelPort ? { port: own.tunnelPort, url: own.tunnelUrl?.replace(/\/+$/, "") ?? null } : null,
    sites: {
      host: own.proxyHost ?? DEFAULT_HOST,
      port: own.proxyPort,
      processes: own.proxyProcesses,
      trustedProxies: own.trustedProxies,
      accessLog: own.accessLog,
      publicAddresses: own.publicAddresses,
    },
    caddy: resolveCaddy(input.caddy, own.trustedProxies),
    mesh: input.mesh
      ? { port: input.mesh.port, applicationPorts: input.mesh.application_ports, serverKey: input.mesh.server_key }
      : null,
    seeds: own.seeds.flatMap((text) => parseSeed(text, scheme) ?? []),
    tls,
    settings,
    warnings: nodeWarnings(input),
  };
}

function tlsFilesOf({ security, mesh }: NodeFileInput, { certFile, keyFile, caFile }: NodeSettings): TlsFiles {
  const ca = security?.tls_enabled ? caFile : null;
  if (mesh) return { keyPair: null, ca, isDerived: true };
  if (!security?.tls_enabled || certFile === null || keyFile === null) return { keyPair: null, ca };
  return { keyPair: { cert: certFile, key: keyFile }, ca };
}

export function schemeOf({ keyPair, isDerived }: TlsFiles): Scheme {
  return keyPair || isDerived ? "https" : "http";
}

/** Joins host and port, with brackets around an IPv6 address. */
export function hostAndPort(host: string, port: number): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]:${port}` : `${host}:${port}`;
}

export function isWildcard(host: string): boolean {
  return ["0.0.0.0", "::", "[::]", "*"].includes(host);
}

function nodeContradictions(input: NodeFileInput): Contradiction[] {
  const settings = resolveSettings(input, input.profile ?? null);
  return [
    ...parentage(input),
    ...ports(input, settings),
    ...wildcard(input),
    ...caddyWithoutMesh(input),
    ...certificate(input),
    ...sectionContradictions(input, settings),
  ];
}

function parentage({ node }: NodeFileInput): Contradiction[] {
  const path = ["node", "parent_hub"];
  if (node.hub_tier === "global") {
    if (node.parent_hub === undefined) return [];
    return [
      { path, expected: "no parent_hub", message: `a global hub has no parent: remove parent_hub ${node.parent_hub}` },
    ];
  }
  const above = node.hub_tier === "regional" ? "global" : "regional";
  if (node.parent_hub === undefined) {
    return [
      {
        path,
        expected: `the id of its ${above} hub`,
        message: `a ${node.hub_tier} hub needs a parent: set node.parent_hub or pass --parent-hub`,
      },
    ];
  }
  if (node.parent_hub !== node.id) return [];
  return [{ path, expected: `the id of its ${above} hub`, message: `hub ${node.id} cannot be its own parent` }];
}

function ports(input: NodeFileInput, settings: Settings): Contradiction[] {
  const network = input.network ?? {};
  const caddy = resolveCaddy(input.caddy);
  const used: [readonly [string, string], number | undefined][] = [
    [["network", "listen_port"], nodeSettingsOf(input).listenPort],
    [["network", "gossip_port"], network.gossip_port],
    [["network", "membership_port"], network.membership_port],
    [["network", "consensus_port"], network.consensus_port],
    [["network", "site_port"], network.site_port],
    [["network", "tunnel_port"], network.tunnel_port],
    [["caddy", "http_port"], caddy?.httpPort],
    [["caddy", "https_port"], caddy?.httpsPort],
    [["mesh", "port"], input.mesh?.port],
    [["monitoring", "metrics_port"], settings.monitoring.metricsEnabled ? settings.monitoring.metricsPort : undefined],
  ];
  for (const offered of new Set(input.mesh?.application_ports)) used.push([["mesh", "application_ports"], offered]);
  const owners = new Map<number, string>();
  const found: Contradiction[] = [];
  for (const [path, port] of used) {
    if (port === undefined) continue;
    const owner = owners.get(port);
    if (owner === undefined) owners.set(port, path.join("."));
    else {
      found.push({
        path,
        expected: "a port that nothing else in this file uses",
        message: `${path.join(".")} ${port} is taken: ${owner} uses it too`,
      });
    }
  }
  return found;
}

function caddyWithoutMesh({ caddy, mesh }: NodeFileInput): Contradiction[] {
  if (!caddy?.enabled || mesh) return [];
  const message = "caddy needs mesh, through which nodes share certificates. mpreg init --server writes both";
  return [{ path: ["caddy", "enabled"], expected: "a section mesh", message }];
}

/** A wildcard listen address requires `advertise_url`, because other hubs cannot dial it. */
function wildcard(input: NodeFileInput): Contradiction[] {
  const host = input.network?.listen_host;
  if (host === undefined || !isWildcard(host) || input.network?.advertise_url) return [];
  return [
    {
      path: ["network", "advertise_url"],
      expected: "the URL under which other hubs reach this one",
      message: `network.listen_host ${host} listens everywhere, so network.advertise_url must say where others find this hub`,
    },
  ];
}

/** `tls_enabled` without a certificate means that a proxy on the same machine terminates TLS. */
function certificate(input: NodeFileInput): Contradiction[] {
  const { security = {}, mesh } = input;
  if (!mesh && security.tls_enabled === undefined && security.cert_file !== undefined) {
    const message =
      "security.cert_file is set, but this node would serve plain HTTP. Set security.tls_enabled to true, or to false to go on without TLS";
    return [{ path: ["security", "cert_file"], expected: "security.tls_enabled", message }];
  }
  if (!security.tls_enabled && !mesh) return [];
  const missing = (["cert_file", "key_file"] as const).filter((key) => security[key] === undefined);
  const { listenHost: host, advertiseUrl } = nodeSettingsOf(input);
  if (mesh && missing.length < 2) {
    const message = "a node with mesh makes its own certificate: remove security.cert_file and security.key_file";
    return [{ path: ["mesh"], expected: "no certificate files", message }];
  }
  if (!mesh && missing.length === 2 && isLoopback(host)) return [];
  if (!mesh && missing.length > 0) {
    const expected = missing.map((key) => `security.${key}`).join(" and ");
    const message = `security.tls_enabled needs ${expected} to serve HTTPS on ${host}`;
    return [{ path: ["security", "tls_enabled"], expected, message }];
  }
  if (!/^http:/i.test(advertiseUrl ?? "")) return [];
  const message = "network.advertise_url must begin with https://, because this node serves HTTPS only";
  return [{ path: ["network", "advertise_url"], expected: "an https URL", message }];
}
