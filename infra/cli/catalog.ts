/** Lists names from the catalog and resolves what the user typed to one of them. */
import { allPages, call, callOk, problemError } from "./api.ts";
import { CommandError, EXIT, usageError } from "./errors.ts";
import type { NamedHub } from "./hubs-named.ts";
import { knownName, suggestion } from "./parse-name.ts";
import { mpregLine } from "./shell.ts";
import type { Target } from "./target.ts";

export type Noun = "cluster" | "service" | "hub" | "region";

export async function namesOf(target: Target, noun: Noun): Promise<string[]> {
  if (noun === "cluster")
    return (await allPages<{ cluster_id: string }>(target, "/api/clusters", "clusters")).map((one) => one.cluster_id);
  if (noun === "service")
    return (await allPages<{ name: string }>(target, "/api/services", "services")).map((one) => one.name);
  const { hubs } = await callOk<{ hubs: readonly NamedHub[] }>(target, "GET", "/api/registry/status");
  return [...new Set(hubs.map((hub) => (noun === "hub" ? hub.hub_id : hub.region)))].sort();
}

/** The name as the catalog spells it. Throws with the most similar name if the catalog has none that matches. */
export async function nameOf(target: Target, noun: Noun, typed: string, stateDir: string): Promise<string> {
  const known = await namesOf(target, noun);
  const name = knownName(typed, known);
  if (name !== undefined) return name;
  const detail = `no ${noun} ${typed}${suggestion(typed, known)}: ${mpregLine(`${noun}s`, stateDir)} lists them`;
  throw new CommandError(detail, EXIT.failed, { status: 404, code: `${noun}_unknown`, detail });
}

/** Tries the name as it was typed first, because listing a large catalog takes many requests. */
export async function recordOf<T>(
  target: Target,
  noun: "cluster" | "service",
  typed: string,
  stateDir: string,
): Promise<T> {
  // Reject "", "." and "..", because the URL would then address the list or its parent.
  if (/^\.{0,2}$/.test(typed)) throw usageError(`expected the name of a ${noun}, not "${typed}"`);
  const pathOf = (name: string): string => `/api/${noun}s/${encodeURIComponent(name)}`;
  const answer = await call(target, "GET", pathOf(typed));
  if (answer.status === 200) return answer.body as T;
  if (answer.status !== 404 && answer.status !== 400) throw problemError(answer);
  return callOk<T>(target, "GET", pathOf(await nameOf(target, noun, typed, stateDir)));
}
