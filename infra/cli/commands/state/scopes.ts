/** Strong keys and leases belong to a scope, which is the whole federation or one region. */
import { Option } from "commander";
import { callOk, type Target } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";
import { stayingHubs } from "../catalog/regions.ts";

export interface Unavailable {
  readonly scope: string;
  readonly error: string;
}

export function scopeOption(byDefault: string): Option {
  return new Option("--scope <scope>", `global or a region (default: ${byDefault})`);
}

/** The scopes of all regions, in the API's `region:{id}` form. A region that has only the global hub has no scope. */
export async function regionalScopes(target: Target): Promise<string[]> {
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  const members = (await stayingHubs(target, hubs)).filter(({ tier }) => tier !== "global");
  return [...new Set(members.map(({ region }) => `region:${region}`))].sort();
}

export function scopeName(scope: string): string {
  return scope.replace(/^region:/, "");
}

/** Reads all scopes in parallel and reports unavailable ones instead of failing. */
export async function readScopes<T>(
  scopes: readonly string[],
  read: (scope: string) => Promise<T>,
): Promise<{ readonly answers: T[]; readonly unavailable: Unavailable[] }> {
  const answers: T[] = [];
  const unavailable: Unavailable[] = [];
  for (const [i, outcome] of (await Promise.allSettled(scopes.map(read))).entries()) {
    if (outcome.status === "fulfilled") answers.push(outcome.value);
    else if (outcome.reason instanceof CommandError)
      unavailable.push({ scope: scopes[i] as string, error: outcome.reason.message });
    else throw outcome.reason;
  }
  return { answers, unavailable };
}

export function unavailableLine({ scope, error }: Unavailable): string {
  return `${scopeName(scope)} could not be read: ${error}`;
}
