/** Shared helpers for command arguments: keys, scopes, queries and secrets. */
import type { Secret } from "../../deploy/secrets.ts";
import { usageError } from "../errors.ts";
import { regionAt } from "../hubs-named.ts";
import type { Target } from "../target.ts";
import { visibleJson } from "../visible.ts";

/** Accepts `global`, a region id or `region:{id}`, and returns the API's form. */
export async function scopeOf(target: Target, typed: string | undefined): Promise<string | undefined> {
  if (typed === undefined) return undefined;
  const group = await groupOf(target, typed.trim().replace(/^region:/i, ""));
  return group === "global" ? group : `region:${group}`;
}

/** `global`, or a region, in any letter case. */
export async function groupOf(target: Target, typed: string): Promise<string> {
  return /^\s*global\s*$/i.test(typed) ? "global" : regionAt(target, typed);
}

/** The API path of a key. Slashes stay unencoded where possible. */
export function keyParam(key: string): { key: string } {
  if (key === "") throw usageError("the key must not be empty");
  if (key === "conflicts")
    throw usageError(
      "the key name conflicts is reserved for the report of concurrent writes, GET /api/state/conflicts",
    );
  if (/^\.{1,2}$/.test(key))
    throw usageError(`${key} cannot be a key, because a URL cannot end in it: choose another name`);
  // URL parsing would resolve `.` and `..` segments, so encode the slashes of keys that contain them.
  const hidden = key.split("/").map((part) => (/^\.{1,2}$/.test(part) ? null : encodeURIComponent(part)));
  return { key: hidden.includes(null) ? encodeURIComponent(key) : hidden.join("/") };
}

/** Formats a value on one line, for a table cell. */
export function shortValue(value: unknown): string {
  return value === undefined ? "" : visibleJson(value);
}

export function withQuery(path: string, given: Readonly<Record<string, string | undefined>>): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(given)) if (value !== undefined) parameters.set(name, value);
  const search = parameters.toString();
  return search === "" ? path : `${path}?${search}`;
}

export function refuseShortKeys(secrets: readonly Secret[]): void {
  const short = secrets.find(({ state }) => state === "too short");
  if (short) throw usageError(`${short.name} is too short for a key: export ${short.name}=$(openssl rand -hex 32)`);
}
