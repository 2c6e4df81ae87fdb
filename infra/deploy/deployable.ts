/** Reads a federation file, checks that it can be deployed, and lists the secrets that it needs. */
import {
  type ConfigError,
  type Federation,
  type FederationRegion,
  isPlaceholder,
  namedVariables,
  parseFederationFile,
  scriptOf,
  sharedScriptOf,
  writtenFederation,
} from "../../hub-core/base/config/index.ts";
import { readText } from "../base/runtime/files.ts";
import { InvalidTopology } from "../local/topology.ts";

export interface Deployable {
  readonly file: string;
  readonly federation: Federation;
  /** The federation file as it is bundled with the code: JSON, without clusters, latencies and `commands`. */
  readonly bundled: BundledFederation;
  /** Names of the environment variables that are deployed as secrets. */
  readonly secrets: readonly string[];
  /** Name of the secret that signs user tokens. Null if tokens are verified with a JWKS only. */
  readonly userKey: string | null;
  /** Names of the secrets that sign user or hub tokens. */
  readonly keys: readonly string[];
  /** Problems that must be fixed before deploying. */
  readonly obstacles: readonly string[];
}

export interface BundledFederation {
  /** A region whose address is unknown has no `url`, so that no hub connects to a guess. */
  readonly regions: readonly { readonly id: string; readonly url: string | undefined }[];
}

interface Written extends BundledFederation {
  readonly clusters?: unknown;
  readonly latency?: unknown;
  readonly commands?: unknown;
  readonly security?: { readonly authentication?: Authentication };
}

interface Authentication {
  readonly secret_key?: string;
  readonly previous_secret_keys?: readonly string[];
  readonly jwks?: unknown;
  readonly jwks_url?: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

export const PEER_KEY = "MPREG_PEER_KEY";
const USER_KEY = "JWT_SECRET_KEY";
/** Matches a lone `${VARIABLE}` without a default. A default would be deployed with the code. */
const ONLY_VARIABLE = /^\s*\$\{\w+(:?\?.*)?\}\s*$/s;
/** Placeholder for secrets during validation, long enough to pass every length check. */
const STAND_IN = "x".repeat(64);

export async function readDeployable(file: string): Promise<Deployable> {
  return deployable(await readText(file), file, process.env);
}

/**
 * Parses a federation file for deployment. Throws `InvalidTopology`. Variables in the file are substituted at run time,
 * so they need not be set here. A variable with a default is deployed only if it is set.
 */
export function deployable(text: string, file: string, env: Environment = {}): Deployable {
  const variablesIn = (part: unknown): string[] =>
    namedVariables(JSON.stringify(part ?? null)).flatMap(({ name, isNeeded }) => (isNeeded || env[name] ? name : []));
  const whole = writtenFederation(text);
  const standIns = Object.fromEntries(variablesIn(whole).map((name) => [name, STAND_IN]));
  const withStandIns = parseFederationFile(text, standIns);
  // The placeholder is invalid as a port or a latitude, so retry with the real environment.
  const parsed = withStandIns.ok ? withStandIns : parseFederationFile(text, { ...standIns, ...env });
  if (!parsed.ok) throw new InvalidTopology(file, parsed.errors);
  const federation = parsed.value;
  if (federation.settings.security.method === "none") throw new InvalidTopology(file, [OPEN_TO_ALL]);
  const { commands: _commands, ...forHubs } = whole as Written;
  const { clusters: _clusters, latency: _latency, ...written } = forHubs;
  const {
    secret_key: key,
    previous_secret_keys: previous = [],
    jwks,
    jwks_url,
  } = written.security?.authentication ?? {};
  const inFile = [...(key === undefined ? [] : [key]), ...previous].some((secret) => !ONLY_VARIABLE.test(secret));
  if (inFile) throw new InvalidTopology(file, [KEY_IN_FILE]);
  const needsKey = key === undefined && jwks === undefined && jwks_url === undefined;
  const userKey = needsKey ? USER_KEY : (namedVariables(key ?? "")[0]?.name ?? null);
  return {
    file,
    federation,
    bundled: {
      ...written,
      regions: written.regions.map((region, i) => ({ ...region, url: federation.regions[i]?.url ?? undefined })),
    },
    userKey,
    keys: [PEER_KEY, ...(userKey === null ? [] : [userKey])],
    secrets: [...new Set([PEER_KEY, ...(needsKey ? [USER_KEY] : []), ...variablesIn(forHubs)])],
    obstacles: [
      ...withoutAddress(federation),
      ...federation.regions.flatMap(obstaclesOf),
      ...gatewayObstacles(federation),
    ],
  };
}

function withoutAddress({ regions }: Federation): string[] {
  const ids = regions.filter(({ url }) => url === null).map(({ id }) => id);
  if (ids.length === 0) return [];
  return [
    `the address of ${ids.join(", ")}: add the account's workers_subdomain to federation, or a url to each region`,
  ];
}

/** A script name must be a valid DNS label, because it becomes part of the workers.dev host name. */
const SCRIPT_NAME = /^[a-z0-9-]{1,63}$/;
/** A URL allows more characters in its host than DNS does, such as quotes and `*`. */
const HOST_NAME = /^[a-z0-9._-]+$/;

function obstaclesOf({ id, url }: FederationRegion): string[] {
  const script = scriptOf(id);
  if (!SCRIPT_NAME.test(script))
    return [`region ${id}: ${script} is not a valid script name: use lower-case letters, digits and '-', 57 at most`];
  return url === null ? [] : addressObstacles(url, { id, script, subject: `region ${id}`, needing: "an edge" });
}

function gatewayObstacles({ name, gateway, regions }: Federation): string[] {
  if (!gateway) return [];
  const { url } = gateway;
  if (url === null)
    return ["the address of the gateway: add the account's workers_subdomain to federation, or a tunnel_url"];
  const script = sharedScriptOf("tunnels", name);
  const clash = regions.find((region) => region.url === url || scriptOf(region.id) === script);
  if (clash) return [`region ${clash.id} has the address or the script name of the gateway: change one of them`];
  return addressObstacles(url, { id: "tunnels", script, subject: "tunnel_url", needing: "the gateway" });
}

function addressObstacles(url: string, names: Record<"id" | "script" | "subject" | "needing", string>): string[] {
  const { id, script, subject, needing } = names;
  const { protocol, hostname, port, pathname } = new URL(url);
  if (protocol !== "https:" || port !== "" || pathname !== "/" || !HOST_NAME.test(hostname))
    return [`${subject}: ${needing} needs its own host name, such as https://${id}.example.com, not ${url}`];
  if (hostname.endsWith(".workers.dev") && !hostname.startsWith(`${script}.`))
    return [`${subject}: Cloudflare serves it at https://${script}.….workers.dev, not ${url}`];
  if (isPlaceholder(url))
    return [`the address of ${id}: ${url} is a placeholder, so use your own workers_subdomain or url`];
  return [];
}

const OPEN_TO_ALL: ConfigError = {
  line: null,
  column: null,
  path: "security.authentication.method",
  value: "none",
  expected: "jwt",
  message: "security.authentication.method none would let anyone on the internet write: a deployment needs jwt",
};

const KEY_IN_FILE: ConfigError = {
  line: null,
  column: null,
  path: "security.authentication.secret_key",
  value: "<redacted>",
  expected: `\${${USER_KEY}}`,
  message: `a secret key in the file would be deployed with the code: name a variable instead, as \${${USER_KEY}}`,
};
