/** Caddy's configurations, as JSON for version 2.6 and later. Paths start at its working directory. */
import type { CaddySettings } from "../../../../hub-core/base/config/caddy.ts";
import { EARLY_HEADER } from "../../../../infra/base/http/messages.ts";
import { CADDY_IDLE_MS } from "../../../../infra/base/runtime/hand-over.ts";

export const SOCKETS = {
  sites: "sites.sock",
  challenges: "challenges.sock",
  keeper: "keeper.sock",
  mesh: "mesh.sock",
  probes: "probes.sock",
} as const;
/** A symbolic link whose target is the id of the keeper's process. Unlike a file, it fits on a full disk. */
export const KEEPER_PID = "keeper.pid";
export const CHALLENGE_PATH = "/.well-known/acme-challenge/";
export const STORAGE = "storage";

/** After a 408, Go may go on waiting for a short rest of the upload, even if the handler aborts. A deadline ends that. */
const END_STALLED = [
  {
    match: { status_code: [408], headers: { [EARLY_HEADER]: ["1"] } },
    routes: [
      {
        handle: [
          { handler: "request_body", read_timeout: 1 },
          { handler: "static_response", status_code: 408 },
        ],
      },
    ],
  },
];

/** A replacer for `JSON.stringify`. It leaves out the parts that are not worth the restart of a running Caddy. */
export function onlyEssentials(_: string, value: unknown): unknown {
  return value === END_STALLED ? undefined : value;
}

/** The public ports, and the proxies that may name a visitor there. */
export type Ports = Pick<CaddySettings, "httpPort" | "httpsPort" | "trustedProxies">;

function common(level: string): object {
  return {
    admin: { disabled: true, config: { persist: false } },
    logging: { logs: { default: { level, encoder: { format: "json" } } } },
    storage: { module: "file_system", root: STORAGE },
  };
}

function proxyTo(socket: string, transport: object = {}): object {
  return {
    handler: "reverse_proxy",
    upstreams: [{ dial: `unix/${socket}` }],
    transport: {
      protocol: "http",
      // The application is asked only for the encodings that the visitor accepts.
      compression: false,
      keep_alive: { idle_timeout: `${CADDY_IDLE_MS}ms`, max_idle_conns_per_host: 1_024 },
      ...transport,
    },
  };
}

/** False for a build from source that has no number. */
export function isAtLeast(version: string, least: string): boolean {
  return (/\d+\.\d+\.\d+/.exec(version)?.[0] ?? "").localeCompare(least, "en", { numeric: true }) >= 0;
}

/** `keeper` is the URL at which Caddy gets certificates. */
export function servingConfig({ httpPort, httpsPort, trustedProxies }: Ports, keeper: string, version = ""): object {
  const toSites = (transport?: object): object => ({
    ...proxyTo(SOCKETS.sites, transport),
    trusted_proxies: trustedProxies,
  });
  const routeWith = (earlyHeaders: object, more: object = {}): object => {
    const response = { require: { headers: { [EARLY_HEADER]: ["1"] } }, delete: [EARLY_HEADER], set: earlyHeaders };
    // Caddy repeats only GET requests, as after the death of a site process.
    return { handle: [{ ...toSites(), load_balancing: { retries: 1 }, headers: { response }, ...more }] };
  };
  const sites = routeWith({});
  // An unknown challenge may be the application's own.
  const unknown = { match: { status_code: [404] }, routes: [sites] };
  const challenges = {
    handler: "subroute",
    routes: [{ handle: [{ ...proxyTo(SOCKETS.challenges), handle_response: [unknown] }] }],
    errors: { routes: [sites] },
  };
  // Other versions refuse the key `read_timeout`.
  const stalled = isAtLeast(version, "2.8.0") && !isAtLeast(version, "2.11.5") ? { handle_response: END_STALLED } : {};
  const grpc = { header: { "Content-Type": ["application/grpc", "application/grpc+*", "application/grpc;*"] } };
  const routes = [
    { match: [{ method: ["GET"], path: [`${CHALLENGE_PATH}*`] }], handle: [challenges] },
    { match: [grpc], handle: [toSites({ versions: ["h2c", "2"] })] },
    // To keep a connection of HTTP/1.1 open, Go discards the next 256 KiB of an upload when the response begins.
    {
      match: [{ protocol: "http/1.1" }],
      ...routeWith({ Connection: ["close"] }, stalled),
    },
    sites,
  ];
  // The default for headers is 1 MB or 16 KB, depending on the version. This is the limit of the site processes.
  const server = {
    routes,
    automatic_https: { disable: true },
    read_header_timeout: "60s",
    max_header_bytes: 128 * 1_024,
    // The default would end a quiet gRPC stream after a minute. The site processes limit pauses. Older versions refuse the key.
    ...(isAtLeast(version, "2.11.6") && { read_idle_timeout: "720h" }),
  };
  const servers = {
    http: { ...server, listen: [`:${httpPort}`] },
    https: { ...server, listen: [`:${httpsPort}`], tls_connection_policies: [{}] },
    // At a public port, the watchdog could not tell a full queue from a firewall.
    probes: { listen: [`unix/${SOCKETS.probes}`], automatic_https: { disable: true } },
  };
  const policy = {
    get_certificate: [{ via: "http", url: keeper }],
    // Later versions fall back on an issuer, which is a public one by default.
    issuers: [{ module: "acme", ca: new URL(keeper).origin }],
  };
  // Caddy has announced the removal of `ask`. Versions that are known to have it keep it, so that an update does not restart them.
  const asking = isAtLeast(version, "2.11.9") ? { permission: { module: "http", endpoint: keeper } } : { ask: keeper };
  return {
    ...common("ERROR"),
    apps: {
      http: { http_port: httpPort, https_port: httpsPort, grace_period: "2s", servers },
      tls: { automation: { policies: [policy], on_demand: asking } },
    },
  };
}

/** Orders one certificate, and answers its challenge on `port` of loopback. */
export function orderConfig(host: string, port: number, { acmeDirectory, acmeRoot, email }: CaddySettings): object {
  const issuer = {
    module: "acme",
    ca: acmeDirectory,
    ...(email && { email }),
    ...(acmeRoot && { trusted_roots_pem_files: [acmeRoot] }),
    challenges: { bind_host: "127.0.0.1", http: { alternate_port: port }, "tls-alpn": { disabled: true } },
  };
  const policies = [{ issuers: [issuer], disable_ocsp_stapling: true }];
  return { ...common("INFO"), apps: { tls: { certificates: { automate: [host] }, automation: { policies } } } };
}
