/** `mpreg token`: issues an API token. The key comes from the local planet or node, a file, or the environment. */
import { resolve } from "node:path";
import { type Command, Option } from "commander";
import { readRoster, signingOf } from "../../../../addons/servers/deploy/roster.ts";
import { localNode } from "../../../../addons/servers/node/node-access.ts";
import {
  fileKind,
  formatError,
  parseFederationFile,
  parseNodeFile,
  type SecurityConfig,
} from "../../../../hub-core/base/config/index.ts";
import { signingKey } from "../../../../hub-core/base/input/shared-key.ts";
import { typedValue } from "../../../../hub-core/base/input/typed-value.ts";
import { namesFault } from "../../../../hub-core/base/namespaces.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { readText } from "../../../base/runtime/files.ts";
import { issueToken, ROLES, type Signer, type TokenRequest } from "../../../base/runtime/tokens.ts";
import { readFederationState } from "../../../local/federation-state.ts";
import { planetSigning } from "../../../local/planet-token.ts";
import { readKeyFile } from "../../key-file.ts";
import { print, progress } from "../../output.ts";
import { separateNames } from "../../parse-name.ts";
import { durationMs } from "../../parse-time.ts";
import { commandNamespace, nearbyProjectAdvice, projectFederation, SECRETS_FILE } from "../../project.ts";
import { addressesServers, jsonOption, stateDirOption } from "../../target.ts";
import { addRevocations } from "./revocations.ts";

type Role = TokenRequest["role"];

interface TokenOptions {
  readonly role: Role;
  readonly subject?: string;
  readonly namespace?: readonly string[];
  readonly cluster?: readonly string[];
  readonly service?: readonly string[];
  readonly verb: readonly string[];
  readonly audience?: string;
  readonly expires?: string;
  readonly keyFile?: string;
  readonly config?: string;
  readonly stateDir: string;
  readonly json?: boolean;
}

type Expiry = Pick<SecurityConfig, "rbacEnabled" | "tokenExpiryMs" | "serviceTokenExpiryMs">;
type Settings = Pick<SecurityConfig, "issuer" | "audience" | "adminRoles" | "operatorRoles"> & Expiry;

interface Signing {
  /** Null if no signing secret is available. */
  readonly key: string | null;
  readonly security: Settings;
}

const HOUR_MS = 3_600_000;
/** The security settings to assume when no configuration is available. */
const DEFAULTS: Settings = {
  issuer: "mpreg-federation",
  audience: null,
  rbacEnabled: true,
  adminRoles: ["federation_admin"],
  operatorRoles: ["federation_operator"],
  tokenExpiryMs: HOUR_MS,
  serviceTokenExpiryMs: null,
};

/**
 * Dummy values for the settings that a node file may leave to the flags of `start-node`. They do not affect the token.
 */
const ANY_PLACE = { nodeId: "any", region: "any", hubTier: "local", parentHub: "parent", listenHost: "127.0.0.1" };

const several = (value: string, previous: readonly string[] = []): string[] => [...previous, value];

export function tokenCommand(command: Command): Command {
  command
    .command("issue", { isDefault: true })
    .description("Issue a token.")
    .addOption(new Option("--role <role>", "the token's role").choices(["agent", ...ROLES]).default("operator"))
    .option(
      "--cluster <id>",
      "with --role agent, a cluster of that agent; may have one * and be repeated",
      separateNames,
    )
    .option(
      "--service <name>",
      "with --role agent, a service that the agent may offer; may have one * and be repeated",
      separateNames,
    )
    .option(
      "--subject <name>",
      "whose token it is, for the audit log and for a revocation (default: your user name, or an agent's first cluster)",
    )
    .option(
      "--namespace <name>",
      "limit the token to this namespace; may end in * and be repeated (default: no limit, but for an agent the folder's namespace, or else default)",
      several,
    )
    .option("--verb <verb>", "limit the role to read, write or admin; may be repeated", several, [])
    .option("--audience <name>", "the aud claim (default: security.authentication.audience)")
    .option(
      "--expires <time>",
      "lifetime, such as 30m or 90d (default: 12h, for an agent 365d, but at most the configured limit)",
    )
    .option("--key-file <file>", "private key that signs it (PEM or JWK: Ed25519, RSA, P-256), instead of the secret")
    .option("--config <file>", "node or federation file whose secret signs it")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(issue);
  command
    .command("jwks")
    .argument("<key-file>", "a private key, as PEM or JWK")
    .addOption(jsonOption())
    .description("Print a public key for security.authentication.jwks.")
    .action(async (file: string) =>
      print(true, { keys: [(await readKeyFile(file, "token jwks")).published] }, () => ""),
    );
  addRevocations(command);
  return command;
}

async function issue(options: TokenOptions): Promise<void> {
  const { role, audience } = options;
  const clusters = clustersOf(options);
  // Revocation by subject and the write limit then apply to one server, and not to everything that a person issued.
  const subject = subjectOf(options.subject ?? clusters?.[0] ?? (process.env.USER || "mpreg"));
  const { key, security } = await signing(options);
  const signer: Signer | null =
    options.keyFile === undefined ? key : (await readKeyFile(options.keyFile, "token --key-file")).signer;
  if (signer === null)
    throw new CommandError(
      `no key to sign with: start a planet or a node here, or give --state-dir, --config or --key-file, or set JWT_SECRET_KEY${nearbyProjectAdvice()}`,
    );
  const limits = {
    ...(clusters && { clusters }),
    ...(options.service && { services: options.service }),
    namespaces:
      clusters && !options.namespace
        ? [(await commandNamespace()) ?? DEFAULT_NAMESPACE]
        : namespaces(options.namespace ?? []),
    verbs: verbs(
      options.verb.map((verb) => verb.toLowerCase()),
      role,
    ),
  };
  const expiresInMs = lifetime(options.expires, security, { role, ...limits });
  const token = await issueToken(signer, security, { role, subject, expiresInMs, audience, ...limits });
  const expiresAt = new Date(Date.now() + expiresInMs).toISOString();
  if (clusters && security.serviceTokenExpiryMs === null && options.expires === undefined)
    progress(`the token expires at ${expiresAt}; ${wayToLonger(security.rbacEnabled, null)}`);
  print(options.json, { token, role, subject, ...limits, expires_at: expiresAt }, () => token);
}

export function subjectOf(typed: string): string {
  const read = typedValue(typed, "subject");
  if (!read.ok) throw usageError(`--subject ${read.reason}`);
  if (read.value === "") throw usageError("--subject is empty. Give a name by which the token can be revoked");
  return read.value;
}

function clustersOf({ role, cluster, service }: TokenOptions): readonly string[] | null {
  if (role !== "agent") {
    if (!cluster && !service) return null;
    throw usageError(`--${cluster ? "cluster" : "service"} needs --role agent. The role ${role} has no such limit`);
  }
  if (!cluster) throw usageError("--role agent needs --cluster ID, with the cluster.id of the agent's file");
  const names = cluster.concat(service ?? []);
  const expected = namesFault(cluster) ?? (service && namesFault(service)) ?? namesFault(names);
  if (expected) throw usageError(`--cluster${service ? " and --service" : ""} ${names.join()}: expected ${expected}`);
  return cluster;
}

export function namespaces(given: readonly string[]): readonly string[] {
  const wrong = given.find((name) => !/^[A-Za-z0-9._:@-]*\*?$/.test(name) || name === "");
  if (wrong === undefined) return given;
  throw usageError(
    `--namespace ${wrong}: use letters, digits and . _ : @ -, and optionally a trailing * to match a prefix`,
  );
}

/** Validates `--verb`, rejecting verbs that the role does not have. */
export function verbs(given: readonly string[], role: Role): readonly string[] {
  const all = ["read", "write", "admin"];
  const held = all.slice(0, ROLES.indexOf(role === "agent" ? "operator" : role) + 1);
  const wrong = given.find((verb) => !held.includes(verb));
  if (wrong === undefined) return given;
  if (!all.includes(wrong)) throw usageError(`--verb ${wrong}: one of ${all.join(", ")}`);
  throw usageError(`--verb ${wrong}: the role ${role} may only ${held.join(" and ")}; give a higher --role`);
}

export function duration(text: string): number {
  return durationMs(text, "--expires", { leastMs: 1_000 });
}

interface Reach {
  readonly role: Role;
  readonly namespaces: readonly string[];
  readonly verbs: readonly string[];
}

/** Resolves the token's lifetime. Rejects one above the configured maximum, because edges would refuse the token. */
export function lifetime(
  asked: string | undefined,
  { rbacEnabled, tokenExpiryMs, serviceTokenExpiryMs }: Expiry,
  to: Reach,
): number {
  const isLasting = rbacEnabled && mayLast(to);
  const longestMs = (isLasting ? serviceTokenExpiryMs : null) ?? tokenExpiryMs;
  if (asked === undefined) return Math.min((to.role === "agent" ? 365 * 24 : 12) * HOUR_MS, longestMs);
  const ms = duration(asked);
  if (ms <= longestMs) return ms;
  const setting = isLasting && serviceTokenExpiryMs !== null ? "service_token_expiry" : "token_expiry";
  const said = `--expires ${asked}: at most ${longestMs / 1_000}s, the value of security.authentication.${setting}`;
  if (setting === "service_token_expiry") throw usageError(said);
  throw usageError(`${said}; ${wayToLonger(rbacEnabled, serviceTokenExpiryMs)}`);
}

function wayToLonger(rbacEnabled: boolean, serviceTokenExpiryMs: number | null): string {
  if (!rbacEnabled) return "every token is an admin's while security.authorization.rbac_enabled is false";
  if (serviceTokenExpiryMs === null)
    return "to allow longer-lived service tokens, set service_token_expiry in the deployed file";
  return "a service token may live longer: limit it with --namespace, or to --role viewer or agent";
}

/** Whether the token qualifies for the longer service lifetime. Mirrors the rule in workers/edge/filters/auth/user-token.ts. */
function mayLast({ role, namespaces, verbs }: Reach): boolean {
  if (role === "admin") return false;
  const isLimited = namespaces.length > 0 && !namespaces.includes("*");
  return (
    isLimited || role === "agent" || role === "viewer" || (verbs.length > 0 && verbs.every((verb) => verb === "read"))
  );
}

/** The key in JWT_SECRET_KEY, or null if it is not set. */
function environmentKey(): string | null {
  const { JWT_SECRET_KEY: written = "" } = process.env;
  const read = typedValue(written, "secret");
  if (!read.ok) throw usageError(`JWT_SECRET_KEY ${read.reason}`);
  return read.value === "" ? null : signingKey(written);
}

async function signing(options: TokenOptions): Promise<Signing> {
  const stateDir = resolve(options.stateDir);
  const planet = options.config === undefined ? await readFederationState(stateDir) : null;
  if (planet) return planetSigning(stateDir, planet);
  const config = options.config ?? process.env.MPREG_CONFIG_PATH ?? projectFederation();
  if (!config && (await addressesServers(options))) return signingOf(await readRoster());
  const node = await localNode(stateDir);
  if (!config) return { key: environmentKey() ?? node?.key ?? null, security: node?.security ?? DEFAULTS };
  const text = await readText(config);
  const isFederation = fileKind(text) === "federation";
  const parsed = isFederation ? parseFederationFile(text, process.env) : parseNodeFile(text, process.env, ANY_PLACE);
  if (!parsed.ok)
    throw new CommandError(parsed.errors.map((error) => formatError(error, config)).join("\n"), EXIT.usage);
  const { security } = parsed.value.settings;
  if (security.secretKey !== null)
    return { key: signingKey(security.secretKey, security.previousSecretKeys), security };
  const key = environmentKey() ?? (isFederation ? null : (node?.key ?? null));
  if (key !== null || options.keyFile !== undefined) return { key, security };
  const other = isFederation ? "--key-file" : "--key-file, or the --state-dir of a node that has created its own key";
  throw usageError(
    `${config} names no secret_key: ${isFederation ? `copy ${SECRETS_FILE} into its folder, or ` : ""}set JWT_SECRET_KEY to the one that was deployed, or give ${other}`,
  );
}
