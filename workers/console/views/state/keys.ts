/** Reads and writes single keys. URLs are built by hand, because key names need percent-encoding. */
import { parseExactly } from "../../../../hub-core/base/json/exact-json.ts";
import { typeChange } from "../../../../lib/losses.ts";
import type { ProblemBody } from "../../../edge/filters/http/index.ts";
import { problemOf, Refused, send } from "../../api.ts";

export interface KeyNow {
  readonly key: string;
  readonly value: unknown;
  readonly version: number | string;
  readonly revision: number;
  readonly type?: string;
  readonly group?: string;
  readonly lease?: string | null;
  readonly fencing_token?: number;
  readonly siblings?: readonly unknown[];
  /** The causal context of a multi-value register, to be sent with the next write. */
  readonly context?: string;
}

/** The group that holds a key, and how to read from it. */
export interface Source {
  readonly group: string;
  readonly consistency: "linearizable" | "stale" | "eventual";
}

export const EVENTUAL: Source = { group: "global", consistency: "eventual" };

export const scopeOf = (group: string): string => (group === "global" ? group : `region:${group}`);

const pathOf = (key: string, group: string, consistency: Source["consistency"] | "strong"): string =>
  `/api/state/${encodeURIComponent(key)}?${new URLSearchParams({ consistency, scope: scopeOf(group) })}`;

async function told<T>(response: Response): Promise<T> {
  if (!response.ok) throw new Refused(await problemOf(response));
  return parseExactly(await response.text()) as T;
}

/** Returns null if the key does not exist. */
export async function readKey(key: string, { group, consistency }: Source): Promise<KeyNow | null> {
  const response = await send(pathOf(key, group, consistency));
  if (response.status === 404) return null;
  const found = await told<KeyNow & Pick<Source, "consistency">>(response);
  // A stale read of a missing strong key returns the eventual key with the same name.
  return consistency === "stale" && found.consistency === "eventual" ? null : found;
}

/** Writes only if the key has `version`, or only if it is absent when `version` is null. */
export async function putKey(key: string, group: string, value: unknown, version: number | null): Promise<KeyNow> {
  const expected = version === null ? { "if-none-match": "*" } : { "if-match": `"${version}"` };
  const headers = { "content-type": "application/json", ...expected };
  return told(await send(pathOf(key, group, "strong"), { method: "PUT", headers, body: JSON.stringify(value) }));
}

export async function changeKey(key: string, change: object): Promise<KeyNow> {
  const headers = { "content-type": "application/json" };
  return told(
    await send(pathOf(key, EVENTUAL.group, "eventual"), { method: "PUT", headers, body: JSON.stringify(change) }),
  );
}

/** Deletes a strong key if it still has `version`. A null `version` deletes the eventual key. */
export async function deleteKey(key: string, group: string, version: number | null): Promise<void> {
  const headers: HeadersInit = version === null ? {} : { "if-match": `"${version}"` };
  await told(await send(pathOf(key, group, version === null ? "eventual" : "strong"), { method: "DELETE", headers }));
}

export function typeLosses(before: KeyNow, after: unknown): string[] {
  const change = typeChange(before.value, after);
  return change === null ? [] : [`${before.key} ${change}. A program that reads it may misread the new value`];
}

export const isStale = (problem: ProblemBody | null): boolean => problem?.code === "version_mismatch";
