/** Finds the federation of a deployment. The parser takes longer than all the rest of a first route, so it is loaded on demand. */
import {
  completed,
  type Federation,
  type ResolvedAhead,
  withoutPlaceholders,
} from "../../hub-core/base/config/index.ts";
import type { OutgoingCalls } from "../../lib/outgoing-calls.ts";
import { bundled } from "./bundled.ts";
import { DeploymentError, type Env, jsonVariable, variables } from "./env.ts";

export interface Bundled {
  /** The federation file. */
  readonly text: string;
  readonly resolved: ResolvedAhead | null;
  /** Set by a build for `wrangler dev`, which otherwise runs the same script as production. */
  readonly outgoingCalls?: OutgoingCalls;
}

export function defaultOutgoingCalls(): OutgoingCalls {
  return bundled.outgoingCalls ?? "all";
}

let parser: typeof import("./parser.ts") | undefined;
/** Caches the federation for all objects and requests of the isolate. */
let lastRead: { readonly text: string; readonly federation: Federation } | null = null;

/** Must have finished before `federationOf`. Returns null if there is nothing to load. */
export function loadParserFor(env: Env): Promise<void> | null {
  return parser || withoutParser(env) ? null : loadParser();
}

export async function loadParser(): Promise<void> {
  parser = await import("./parser.ts");
}

export function federationOf(env: Env): Federation {
  return withoutParser(env) ?? keep(env, parse(env));
}

function textOf(env: Env): string {
  return env.MPREG_FEDERATION ?? bundled.text;
}

function withoutParser(env: Env): Federation | null {
  if (lastRead?.text === textOf(env)) return lastRead.federation;
  const federation = env.MPREG_FEDERATION === undefined ? resolvedByBuild(env) : resolvedIn(env.MPREG_FEDERATION);
  return federation && keep(env, federation);
}

function keep(env: Env, read: Federation): Federation {
  // `wrangler dev --env REGION` runs the bundled federation without the checks of an upload.
  const federation = env.MPREG_FEDERATION ? read : withoutPlaceholders(read);
  lastRead = { text: textOf(env), federation };
  return federation;
}

function resolvedByBuild(env: Env): Federation | null {
  return bundled.resolved && completed(bundled.resolved, variables(env));
}

/** Returns null unless `text` is the JSON of an already resolved `Federation`. */
function resolvedIn(text: string): Federation | null {
  if (!text.trimStart().startsWith("{")) return null;
  const value = jsonVariable("MPREG_FEDERATION", text);
  return typeof value.settings === "object" && Array.isArray(value.hubs) ? (value as unknown as Federation) : null;
}

function parse(env: Env): Federation {
  if (!parser) throw new Error("the federation was read before loadParserFor had finished");
  const parsed = parser.parseFederationFile(textOf(env), variables(env));
  if (parsed.ok) return parsed.value;
  const { formatError } = parser;
  throw new DeploymentError(parsed.errors.map((error) => formatError(error, "MPREG_FEDERATION")).join("\n"));
}
