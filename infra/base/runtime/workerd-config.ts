/** The runtime's configuration, in Cap'n Proto text (workerd.capnp), for a process with an edge and its hubs, a site process and a gateway. */
import type { PrivateNetwork } from "../../../hub-core/base/config/index.ts";
import { bindingOf, networkVariables, overlap, rangeOf } from "../../../hub-core/base/network/network-addresses.ts";
import { CF_HEADER, type HostsByNamespace, SCHEME_HEADER } from "../../../hub-core/sites/site-hosts.ts";

export interface SiteLink {
  /** The port on 127.0.0.1 at which the site processes accept requests from edges. */
  readonly port: number;
  /** The hosts that are known at the start, before a hub has answered. */
  readonly hosts: HostsByNamespace;
}

export interface TunnelLink {
  /**
   * The Unix socket at which the gateway accepts requests for tunnelled clusters. Over TCP, workerd would not notice that
   * a waiting caller has closed its connection, and the abandoned request would stay open at the application.
   */
  readonly path: string;
  /** The port on 127.0.0.1 for WebSockets. Over a Unix socket, workerd would drop the last frame before a close. */
  readonly port: number;
  /** The address that edges give to agents. */
  readonly url: string;
}

/** The port on 127.0.0.1 of `origin-relay.ts`, and the key that it demands. */
export interface RelayLink {
  readonly port: number;
  readonly key: string;
}

export const RELAY_KEY_HEADER = "x-mpreg-relay-key";

export interface WorkerdConfig {
  /** Identifies the storage across restarts. Must be unique within the storage directory. */
  readonly storageKey: string;
  /** A hub that has left is idle. After an eviction, the next request or alarm would make it join again. */
  readonly preventEviction?: boolean;
  /** The worker's file, or its files by module name with the main module first. Relative to the configuration file. */
  readonly bundle: string | Readonly<Record<string, string>>;
  readonly storageDirectory: string;
  /** A directory on the storage disk, through which hubs detect that the disk is full. */
  readonly diskDirectory?: string;
  /** Holds the edge's stored copy of the catalog. Only an edge that can outlive its hubs needs one. */
  readonly copyDirectory?: string;
  /** The port on 127.0.0.1 at which a node's supervisor makes checks from outside. */
  readonly outsidePort?: number;
  /** Directory of the static files that the Worker serves. */
  readonly assets?: string;
  readonly compatibilityDate: string;
  readonly compatibilityFlags: readonly string[];
  /** Restricts the proxy to public IP addresses, also after DNS resolution. Links between hubs are not restricted. */
  readonly publicClusters?: boolean;
  /** Emulates their `vpc_networks` bindings. */
  readonly privateNetworks?: readonly PrivateNetwork[] | undefined;
  /** The `host:port` of a socket for clients, for a runtime without a gate. */
  readonly listen?: string;
  /** Authorities that outgoing connections trust in addition to the public ones, one PEM certificate each. */
  readonly authorities?: readonly string[];
  readonly relay?: RelayLink | undefined;
  readonly sites?: SiteLink;
  readonly tunnels?: TunnelLink | undefined;
  /** Further flags for V8, such as `--trace-gc`. */
  readonly v8Flags?: readonly string[];
  readonly vars: Readonly<Record<string, string>>;
  /** Names of environment variables that the worker sees as bindings: secrets stay out of the file. */
  readonly secrets: readonly string[];
}

/**
 * Makes V8 collect garbage earlier, because its defaults suit heaps above 1 GB and workerd does not enforce 128 MB.
 * The first full collection runs at 32 MB, and the next whenever the heap has grown by 50 %. No flag caps the heap,
 * so a large federation still runs.
 */
const V8_FLAGS = ["--initial-old-space-size=32", "--heap-growing-percent=50"];
/** Half of V8's young generation. With 16 MB, an edge is up to 5 % faster, but its p99 almost doubles and it needs 50 MB more. */
const SEMI_SPACE_MB = 2;

/** On loopback. The gate passes requests to it, and names their clients in headers. */
export const GATE_SOCKET = "gate";
/** Each site process has this socket to itself. */
export const SUPERVISOR_SOCKET = "supervisor";
export const SITE_COPY_DIRECTORY = "copy";

const FROM_PROXY = `http = (cfBlobHeader = "${CF_HEADER}", forwardedProtoHeader = "${SCHEME_HEADER}")`;

type SharedConfig = Pick<
  WorkerdConfig,
  | "bundle"
  | "compatibilityDate"
  | "compatibilityFlags"
  | "publicClusters"
  | "privateNetworks"
  | "authorities"
  | "relay"
  | "tunnels"
  | "v8Flags"
  | "vars"
  | "secrets"
>;

interface SiteConfig extends SharedConfig {
  readonly hasSitePort: boolean;
}

/** The parts in which the kinds of process differ. */
interface Parts {
  readonly worker: string;
  readonly services: readonly string[];
  readonly sockets: readonly string[];
  readonly bindings: readonly string[];
  readonly fields?: readonly string[];
}

export function workerdConfig(config: WorkerdConfig): string {
  const { assets, diskDirectory, sites, tunnels } = config;
  const services = [`(name = "storage", disk = (path = ${text(config.storageDirectory)}, writable = true))`];
  const bindings = [`(name = "HUB", durableObjectNamespace = "HubObject")`];
  const bind = (name: string, service: string): void => {
    services.push(`(name = "${name.toLowerCase()}", ${service})`);
    bindings.push(`(name = "${name}", service = "${name.toLowerCase()}")`);
  };
  if (assets !== undefined) bind("ASSETS", `disk = (path = ${text(assets)})`);
  if (config.outsidePort) bind("OUTSIDE", `external = (address = "127.0.0.1:${config.outsidePort}", http = ())`);
  if (diskDirectory !== undefined) bind("DISK", `disk = (path = ${text(diskDirectory)}, writable = true)`);
  if (config.copyDirectory !== undefined) {
    services.push(`(name = "copy", disk = (path = ${text(config.copyDirectory)}, writable = true))`);
    bindings.push(`(name = "EDGE_COPY", kvNamespace = "copy")`);
  }
  if (sites) {
    bind("SITES", `external = (address = "127.0.0.1:${sites.port}", ${FROM_PROXY})`);
    bindings.push(`(name = "SITE_HOSTS", json = ${text(JSON.stringify(sites.hosts))})`);
  }
  if (tunnels) bindings.push(`(name = "MPREG_TUNNEL_URL", text = ${text(tunnels.url)})`);
  const fields = objectFields("HubObject", config);
  const sockets = [
    config.listen
      ? `(name = "http", address = ${text(config.listen)}, http = (), service = "edge")`
      : gateSocket("edge"),
  ];
  return configOf(config, { worker: "edge", services, sockets, bindings, fields });
}

/** The sockets `edge` and `site` have no address, because the process inherits them. */
export function siteConfig(config: SiteConfig): string {
  return configOf(config, {
    worker: "site",
    services: [`(name = "copy", disk = (path = "${SITE_COPY_DIRECTORY}", writable = true))`],
    sockets: [
      `(name = "edge", ${FROM_PROXY}, service = "site")`,
      ...(config.hasSitePort ? [`(name = "site", http = (), service = "site")`] : []),
      `(name = "${SUPERVISOR_SOCKET}", address = "127.0.0.1:0", http = (), service = (name = "site", entrypoint = "supervisor"))`,
    ],
    bindings: [`(name = "SITE_COPY", kvNamespace = "copy")`],
  });
}

/** The sockets `requests` and `upgrades` have no address, because the process inherits them. */
export function gatewayConfig(config: SharedConfig): string {
  return configOf(config, {
    worker: "gateway",
    services: [`(name = "storage", disk = (path = "storage", writable = true))`],
    sockets: [
      ...["requests", "upgrades"].map((name) => `(name = "${name}", http = (), service = "gateway")`),
      gateSocket("gateway"),
    ],
    bindings: [`(name = "TUNNEL", durableObjectNamespace = "TunnelObject")`, `(name = "DISK", service = "storage")`],
    // An object with a database could not even start on a full disk.
    fields: objectFields("TunnelObject", { storageKey: "tunnels" }, "inMemory = void"),
  });
}

function objectFields(
  className: string,
  { storageKey, preventEviction = false }: Pick<WorkerdConfig, "storageKey" | "preventEviction">,
  storage = `localDisk = "storage"`,
): string[] {
  return [
    `durableObjectNamespaces = [(className = "${className}", uniqueKey = ${text(storageKey)}, enableSql = true, preventEviction = ${preventEviction})]`,
    `durableObjectStorage = (${storage})`,
  ];
}

function configOf(config: SharedConfig, { worker, services, sockets, bindings, fields = [] }: Parts): string {
  const { authorities = [], v8Flags = [], privateNetworks = [], tunnels, relay } = config;
  const trusted = authorities.length === 0 ? "" : `, trustedCertificates = [${authorities.map(text).join(", ")}]`;
  const hidden = hiddenRanges(privateNetworks).map(text).join(", ");
  const network = (allow: string, deny = hidden): string =>
    `network = (allow = [${allow}], deny = [${deny}], tlsOptions = (trustBrowserCas = true${trusted}))`;
  const gateway = Object.entries(
    tunnels ? { TUNNELS: `unix:${tunnels.path}`, TUNNEL_UPGRADES: `127.0.0.1:${tunnels.port}` } : {},
  );
  const external = gateway.map(([name, at]) => `(name = "${name}", external = (address = ${text(at)}, http = ()))`);
  if (relay) {
    const key = `injectRequestHeaders = [(name = "${RELAY_KEY_HEADER}", value = ${text(relay.key)})]`;
    external.push(`(name = "origins", external = (address = "127.0.0.1:${relay.port}", http = (${key})))`);
  }
  const emulated = privateNetworks.length > 0 ? [`(name = "private", ${network(`"public", "private"`, "")})`] : [];
  const allBindings = [
    ...bindings,
    `(name = "CLUSTERS", service = "clusters")`,
    ...(relay ? [`(name = "ORIGINS", service = "origins")`] : []),
    ...gateway.map(([name]) => `(name = "${name}", service = "${name}")`),
    ...privateNetworks.map(({ name }) => `(name = "${bindingOf(name)}", service = "private")`),
    ...Object.entries({ ...config.vars, ...networkVariables(privateNetworks) }).map(
      ([name, value]) => `(name = ${text(name)}, text = ${text(value)})`,
    ),
    ...config.secrets.map((name) => `(name = ${text(name)}, fromEnvironment = ${text(name)})`),
  ];
  return `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "${worker}", worker = .${worker}),
    ${[...services, ...external, ...emulated].join(",\n    ")},
    (name = "internet", ${network(`"public", "private"`)}),
    (name = "clusters", ${network(config.publicClusters ? `"public"` : `"public", "private"`)}),
  ],
  sockets = [
    ${sockets.join(",\n    ")}
  ],
  v8Flags = [${[...V8_FLAGS, `--max-semi-space-size=${SEMI_SPACE_MB}`, ...v8Flags].map(text).join(", ")}],
);

const ${worker} :Workerd.Worker = (
  ${[`modules = [${modulesOf(config).join(", ")}]`, ...fields].join(",\n  ")},
  compatibilityDate = ${text(config.compatibilityDate)},
  compatibilityFlags = [${config.compatibilityFlags.map(text).join(", ")}],
  bindings = [
    ${allBindings.join(",\n    ")}
  ],
);
`;
}

/** As on Cloudflare, only its binding reaches a private network. A range with the planet's own address must stay open. */
function hiddenRanges(networks: readonly PrivateNetwork[]): string[] {
  return networks
    .flatMap(({ addresses }) => addresses)
    .filter((address) => !overlap(address, "127.0.0.1"))
    .flatMap((address) => rangeOf(address)?.join("/") ?? []);
}

function modulesOf({ bundle }: SharedConfig): string[] {
  const files = typeof bundle === "string" ? { worker: bundle } : bundle;
  return Object.entries(files).map(
    ([name, file]) => `(name = ${text(name)}, ${name.endsWith(".txt") ? "text" : "esModule"} = embed ${text(file)})`,
  );
}

function gateSocket(service: string): string {
  return `(name = "${GATE_SOCKET}", address = "127.0.0.1:0", ${FROM_PROXY}, service = "${service}")`;
}

/** A Cap'n Proto text literal: C-like escapes; bytes beyond ASCII pass as UTF-8. */
export function text(value: string): string {
  let escaped = "";
  for (const character of value) {
    const code = character.codePointAt(0) ?? 0;
    if (character === '"' || character === "\\") escaped += `\\${character}`;
    else if (character === "\n") escaped += "\\n";
    else if (code < 0x20 || code === 0x7f) escaped += `\\x${code.toString(16).padStart(2, "0")}`;
    else escaped += character;
  }
  return `"${escaped}"`;
}
