/** `mpreg state list`: the first page of keys of each scope, and how to get the rest. */

import type { KeyPage, Merged } from "../../../../client/answers.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { quoted } from "../../../base/quoted.ts";
import { warnIfPartial } from "../../catalog.ts";
import { print, progress } from "../../output.ts";
import { table } from "../../table.ts";
import { resolveTarget, type TargetOptions } from "../../target.ts";
import { scopeOf, shortValue } from "../values.ts";
import { warnIfOutside } from "./key-hints.ts";
import { readScopes, regionalScopes, scopeName, unavailableLine } from "./scopes.ts";

interface ListOptions extends TargetOptions {
  readonly consistency?: "linearizable" | "stale" | "eventual";
  readonly scope?: string;
  readonly limit?: string;
  readonly cursor?: string;
}

interface Page extends Pick<KeyPage, "next_cursor"> {
  readonly scope: string;
  readonly keys: readonly Merged<KeyPage["keys"][number]>[];
}

/** Eventual keys have no scope. They are listed as if they had this one. */
const EVENTUAL = "eventual";
const TIMEOUT_MS = 30_000;

export async function listKeys(prefix: string | undefined, options: ListOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const { limit, cursor } = options;
  const read = async (scope: string | undefined, consistency = options.consistency): Promise<Page> => {
    const query = { prefix, consistency, scope, limit, cursor };
    const page = await callOk(target, ({ api }) => api.state.$get({ query }), { timeoutMs: TIMEOUT_MS });
    if (page.next_cursor === null && "synced" in page) warnIfPartial([page]);
    return { ...page, scope: consistency === EVENTUAL ? EVENTUAL : (scope ?? "global") };
  };
  const first = await read(await scopeOf(target, options.scope));
  const { answers, unavailable } = await readScopes(await otherScopes(target, options), (scope) =>
    scope === EVENTUAL ? read(undefined, EVENTUAL) : read(scope),
  );
  // Scripts expect `keys`, `revision` and `next_cursor` to describe one scope, so further scopes go into
  // `other_scopes`.
  print(options.json, { ...first, other_scopes: answers, unavailable }, () => {
    const pages = [first, ...answers];
    return [keyTable(pages, prefix), ...pages.flatMap(moreLine), ...unavailable.map(unavailableLine)].join("\n");
  });
  if (prefix === undefined || [first, ...answers].some(({ keys }) => keys.length > 0)) return;
  const start = prefix.replace(/\*.*/s, "");
  if (start !== prefix) progress(`note: a prefix has no wildcards. Run mpreg state list ${start && quoted(start)}`);
  else if (prefix.includes("/")) await warnIfOutside(prefix);
}

async function otherScopes(target: Target, { scope, cursor, consistency }: ListOptions): Promise<string[]> {
  if (scope !== undefined || cursor !== undefined || consistency === EVENTUAL) return [];
  return [...(await regionalScopes(target)), ...(consistency === undefined ? [EVENTUAL] : [])];
}

function moreLine({ scope, next_cursor }: Page): string[] {
  const flag = scope === EVENTUAL ? "--consistency" : "--scope";
  return next_cursor === null ? [] : [`and more: ${flag} ${scopeName(scope)} --cursor ${quoted(next_cursor)}`];
}

function keyTable(pages: readonly Page[], prefix: string | undefined): string {
  const keys = pages.flatMap(({ scope, keys }) => keys.map((key) => ({ ...key, scope })));
  if (keys.length === 0) return `no keys${prefix === undefined ? "" : ` under ${prefix}`}`;
  return table(
    [
      { title: "key", value: (one) => one.key },
      { title: "scope", value: (one) => scopeName(one.scope) },
      { title: "type", value: (one) => one.type ?? "strong", spare: 2 },
      { title: "version", value: (one) => one.version, align: "right", spare: 1 },
      { title: "value", value: (one) => shortValue(one.siblings ?? one.value) },
    ],
    keys,
  );
}
