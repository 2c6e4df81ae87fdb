/** A federation file as something to deploy: read, checked for what only a deployment needs, and the secrets that it waits for. */
import {
  type ConfigError,
  type Federation,
  type FederationRegion,
  namedVariables,
  parseFederationFile,
  scriptOf,
  writtenFederation,
} from "../../hub-core/config/index.ts";
import { readText } from "../local/files.ts";
import { InvalidTopology } from "../local/topology.ts";

export interface Deployable {
  readonly file: string;
  readonly federation: Federation;
  /** What is bundled with the code: the file as JSON, without its clusters and latencies. */
  readonly bundled: BundledFederation;
  /** What the deployment is given and no file holds: names of environment variables. */
  readonly secrets: readonly string[];
  /** Of these, the one that signs users' tokens; null: keys of the users' own do. */
  readonly userKey: string | null;
  /** Of the secrets, those that sign tokens, of users or of hubs. */
  readonly keys: readonly string[];
  /** What keeps it from being deployed as it is. */
  readonly obstacles: readonly string[];
}

export interface BundledFederation {
  /** A region whose address is unknown has no `url`, so that no hub connects to a guess. */
  readonly regions: readonly { readonly id: string; readonly url: string | undefined }[];
}

interface Written extends BundledFederation {
  readonly clusters?: unknown;
  readonly latency?: unknown;
  readonly security?: { readonly authentication?: Authentication };
}

interface Authentication {
  readonly secret_key?: string;
  readonly previous_secret_keys?: readonly string[];
  readonly jwks?: unknown;
  readonly jwks_url?: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

const PEER_KEY = "MPREG_PEER_KEY";
const USER_KEY = "JWT_SECRET_KEY";
/** One that has no default, as a default would be deployed with the code. */
const ONLY_VARIABLE = /^\s*\$\{\w+(:?\?.*)?\}\s*$/s;
/** Long enough for every secret that a file may name; it is never used as one. */
const STAND_IN = "x".repeat(64);
/** Host names from documentation: those that RFC 2606 reserves for it, and the workers.dev subdomain `example`. */
const PLACEHOLDER = /(^|\.)(example(\.(com|net|org|workers\.dev))?|invalid)\.?$/;

export async function readDeployable(file: string): Promise<Deployable> {
  return deployable(await readText(file), file, process.env);
}

/**
 * Throws `InvalidTopology`. Variables that the file names are filled in where it runs, so they need not be set here. One that has a
 * default is deployed when it is set.
 */
export function deployable(text: string, file: string, env: Environment = {}): Deployable {
  const whole = writtenFederation(text);
  const variables = namedVariables(JSON.stringify(whole ?? null));
  const named = [...new Set(variables.filter((each) => each.isNeeded || env[each.name]).map(({ name }) => name))];
  const standIns = Object.fromEntries(named.map((name) => [name, STAND_IN]));
  const withStandIns = parseFederationFile(text, standIns);
  // A stand-in is no port and no latitude: these have to be set.
  const parsed = withStandIns.ok ? withStandIns : parseFederationFile(text, { ...standIns, ...env });
  if (!parsed.ok) throw new InvalidTopology(file, parsed.errors);
  const federation = parsed.value;
  if (federation.settings.security.method === "none") throw new InvalidTopology(file, [OPEN_TO_ALL]);
  const { clusters: _clusters, latency: _latency, ...written } = whole as Written;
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
    secrets: [...new Set([PEER_KEY, ...(needsKey ? [USER_KEY] : []), ...named])],
    obstacles: [...withoutAddress(federation), ...federation.regions.flatMap(obstaclesOf)],
  };
}

function withoutAddress({ regions }: Federation): string[] {
  const ids = regions.filter(({ url }) => url === null).map(({ id }) => id);
  if (ids.length === 0) return [];
  return [
    `the address of ${ids.join(", ")}: add the account's workers_subdomain to federation, or a url to each region`,
  ];
}

/** A part of a host name, with what stands before it in the script's name. */
const SCRIPT_NAME = /^[a-z0-9-]{1,63}$/;

function obstaclesOf({ id, url }: FederationRegion): string[] {
  const script = scriptOf(id);
  if (!SCRIPT_NAME.test(script))
    return [`region ${id}: ${script} is no name for a script: use lower-case letters, digits and '-', 57 at most`];
  if (url === null) return [];
  const { protocol, hostname, port, pathname } = new URL(url);
  if (protocol !== "https:" || port !== "" || pathname !== "/")
    return [`region ${id}: an edge has a host name of its own, as https://${id}.example.com, not ${url}`];
  if (hostname.endsWith(".workers.dev") && !hostname.startsWith(`${script}.`))
    return [`region ${id}: the platform calls it https://${script}.….workers.dev, not ${url}`];
  if (PLACEHOLDER.test(hostname))
    return [`the address of ${id}: ${url} is a placeholder, so use your own workers_subdomain or url`];
  return [];
}

const OPEN_TO_ALL: ConfigError = {
  line: null,
  column: null,
  path: "security.authentication.method",
  value: "none",
  expected: "jwt",
  message: "security.authentication.method none would let anyone on the internet write: what is deployed needs jwt",
};

const KEY_IN_FILE: ConfigError = {
  line: null,
  column: null,
  path: "security.authentication.secret_key",
  value: "<redacted>",
  expected: `\${${USER_KEY}}`,
  message: `a secret key in the file would be deployed with the code: name a variable instead, as \${${USER_KEY}}`,
};
