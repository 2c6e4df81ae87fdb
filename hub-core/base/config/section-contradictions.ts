/** Finds settings that are valid individually but contradict each other. */
import { isLoopback } from "../network/public-host.ts";
import type { Contradiction } from "./read-file.ts";
import type { Sections } from "./section-schemas.ts";
import type { Settings } from "./settings.ts";

/**
 * Returns all contradictions between settings. `urls` are the file's region and hub URLs, which are not part of the
 * sections.
 */
export function sectionContradictions(
  written: Sections,
  settings: Settings,
  urls: readonly (string | undefined)[] = [],
): Contradiction[] {
  return [
    ...timing(settings),
    ...health(settings),
    ...authentication([written.network?.advertise_url, ...urls], written.network?.listen_host, settings),
    ...issuerKeys(settings),
    ...identityProvider(settings),
    ...roles(settings),
    ...anyOrigin(settings),
    ...frames(settings),
    ...strategies(settings),
  ];
}

const seconds = (ms: number): string => `${ms / 1_000} s`;

function timing({ membership, gossip }: Settings): Contradiction[] {
  const found: Contradiction[] = [];
  const { probeIntervalMs, probeTimeoutMs, suspicionTimeoutMs, redialIntervalMs, reclaimAfterMs } = membership;
  if (suspicionTimeoutMs < probeTimeoutMs) {
    found.push({
      path: ["membership", "suspicion_timeout"],
      expected: `at least the probe_timeout, ${seconds(probeTimeoutMs)}`,
      message: `membership.suspicion_timeout of ${seconds(suspicionTimeoutMs)} is shorter than the probe_timeout of ${seconds(probeTimeoutMs)}: a hub would be failed before its answer could arrive`,
    });
  }
  if (suspicionTimeoutMs < probeIntervalMs) {
    found.push({
      path: ["membership", "suspicion_timeout"],
      expected: `at least the probe_interval, ${seconds(probeIntervalMs)}`,
      message: `membership.suspicion_timeout of ${seconds(suspicionTimeoutMs)} is shorter than the probe_interval of ${seconds(probeIntervalMs)}: a suspected hub could not be asked again`,
    });
  }
  if (probeTimeoutMs > 10 * probeIntervalMs) {
    found.push({
      path: ["membership", "probe_timeout"],
      expected: `at most ten times the probe_interval, ${seconds(10 * probeIntervalMs)}`,
      message: `membership.probe_timeout of ${seconds(probeTimeoutMs)} lets more than ten probes be open at the probe_interval of ${seconds(probeIntervalMs)}`,
    });
  }
  if (reclaimAfterMs < suspicionTimeoutMs || reclaimAfterMs < redialIntervalMs) {
    found.push({
      path: ["membership", "reclaim_after"],
      expected: "longer than suspicion_timeout and redial_interval",
      message: "membership.reclaim_after would forget a failed hub before it was ever redialled",
    });
  }
  if (gossip.antiEntropyIntervalMs < gossip.intervalMs) {
    found.push({
      path: ["gossip", "anti_entropy_interval"],
      expected: `at least the gossip interval, ${seconds(gossip.intervalMs)}`,
      message: `gossip.anti_entropy_interval of ${seconds(gossip.antiEntropyIntervalMs)} is shorter than the interval of ${seconds(gossip.intervalMs)}: anti-entropy must not run more often than gossip repair`,
    });
  }
  return found;
}

function health({ registry }: Settings): Contradiction[] {
  if (registry.healthCheckTimeoutMs <= registry.healthCheckIntervalMs) return [];
  return [
    {
      path: ["registry", "health_check_timeout"],
      expected: `at most the health_check_interval, ${seconds(registry.healthCheckIntervalMs)}`,
      message: `registry.health_check_timeout of ${seconds(registry.healthCheckTimeoutMs)} is longer than monitoring.health_check_interval of ${seconds(registry.healthCheckIntervalMs)}: checks of one cluster would overlap`,
    },
  ];
}

function authentication(
  urls: readonly (string | undefined)[],
  listenHost: string | undefined,
  { security }: Settings,
): Contradiction[] {
  if (security.method !== "none") return [];
  const hosts = [listenHost, ...urls.map((url) => (url === undefined ? undefined : new URL(url).hostname))];
  const open = hosts.find((host) => host !== undefined && !isLoopback(host));
  return open === undefined ? [] : [openToAll(open)];
}

/** Without authentication, anyone who can reach a hub has admin rights. */
function openToAll(host: string): Contradiction {
  return {
    path: ["security", "authentication", "method"],
    expected: "jwt, or hubs that are reached on loopback alone",
    message: `security.authentication.method none would let anyone who reaches ${host} write: use jwt, or stay on 127.0.0.1`,
  };
}

function issuerKeys({ security: { jwks, jwksUrl } }: Settings): Contradiction[] {
  if (jwksUrl === null) return [];
  const found: Contradiction[] = [];
  const path = ["security", "authentication", "jwks_url"];
  if (jwks !== null) {
    found.push({
      path,
      expected: "jwks or jwks_url",
      message: "security.authentication has both jwks and jwks_url: name the issuer's keys, or where it publishes them",
    });
  }
  return [...found, ...plainHttp(path, jwksUrl)];
}

function identityProvider({ security: { oidc, rbacEnabled } }: Settings): Contradiction[] {
  if (oidc === null) return [];
  const path = ["security", "authentication", "oidc", "issuer"];
  const found = plainHttp(path, oidc.issuer);
  const [issuer, document] = oidc.issuer.split("/.well-known/");
  if (document !== undefined) {
    const message = `${path.join(".")} is the address of a document of the provider: write ${issuer}`;
    found.push({ path, expected: "the issuer, without /.well-known/", message });
  }
  if (!rbacEnabled) {
    found.push({
      path: ["security", "authorization", "rbac_enabled"],
      expected: "true",
      message: "with rbac_enabled: false, every user of the identity provider would be an admin: use role_mapping",
    });
  }
  return found;
}

function plainHttp(path: string[], url: string): Contradiction[] {
  const { protocol, hostname } = new URL(url);
  if (protocol === "https:" || isLoopback(hostname)) return [];
  const message = `${path.join(".")} is plain http: an attacker on the network path to ${hostname} could substitute a key`;
  return [{ path, expected: "an https URL", message }];
}

function roles({ security }: Settings): Contradiction[] {
  const both = security.adminRoles.find((role) => security.operatorRoles.includes(role));
  if (both === undefined) return [];
  return [
    {
      path: ["security", "authorization", "operator_roles"],
      expected: "roles that are not admin_roles as well",
      message: `role ${JSON.stringify(both)} is both an admin and an operator role: name it once`,
    },
  ];
}

/** Rejects credentials with a wildcard origin, which would let any web page act as the user. */
function anyOrigin({ security: { cors } }: Settings): Contradiction[] {
  if (!cors?.allowCredentials || !cors.allowedOrigins.includes("*")) return [];
  return [
    {
      path: ["security", "cors", "allow_credentials"],
      expected: "false, or the origins by name",
      message: "security.cors lets pages of every origin act with a user's credentials: name the origins",
    },
  ];
}

/** Rejects overlapping prefixes, because a key's strategy would depend on their order. */
function strategies({ state }: Settings): Contradiction[] {
  return state.strategies.flatMap(({ prefix }, i) => {
    const earlier = state.strategies
      .slice(0, i)
      .find((other) => prefix.startsWith(other.prefix) || other.prefix.startsWith(prefix));
    if (earlier === undefined) return [];
    const both = earlier.prefix === prefix ? "is given twice" : `overlaps ${JSON.stringify(earlier.prefix)}`;
    return [
      {
        path: ["state", "strategies", i, "prefix"],
        expected: "prefixes of which none begins with another",
        message: `state.strategies has the prefix ${JSON.stringify(prefix)}, which ${both}: a key would have two strategies`,
      },
    ];
  });
}

function frames({ gossip }: Settings): Contradiction[] {
  if (gossip.maxInFlightBytes >= gossip.maxMessageBytes) return [];
  return [
    {
      path: ["gossip", "max_in_flight_bytes"],
      expected: `at least max_message_size, ${gossip.maxMessageBytes}`,
      message: `gossip.max_in_flight_bytes of ${gossip.maxInFlightBytes} is below max_message_size of ${gossip.maxMessageBytes}: one frame would fill it`,
    },
  ];
}
