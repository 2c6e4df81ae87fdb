/** Compares a backup with one that was taken after restoring it. */

import { canonical } from "../../../hub-core/base/json/canonical-json.ts";
import type { Json } from "../../../hub-core/base/types.ts";
import { type BackupDocument, clustersIn, type SectionName } from "./documents.ts";

export interface Difference {
  /** A group for strong keys and proposals, otherwise a section. */
  readonly group: string;
  readonly key: string;
  readonly what: "missing" | "different" | "surplus";
}

export interface Comparison {
  /** The number of strong keys that were compared. */
  readonly keys: number;
  readonly differences: readonly Difference[];
}

interface Item {
  readonly group: string;
  readonly kind: "key" | "proposal" | "declaration" | "canary" | SectionName;
  readonly key: string;
  /** JSON text, or null if the item may have changed by itself since the backup. */
  readonly value: string | null;
}

type Group = BackupDocument["groups"][number];

const GLOBAL = "global";
/** Prefix of federation decisions, which hubs copy from the global group to the other groups. */
const DECIDED = "mpreg/";
/** A restore raises the epochs in these keys, and the hubs go on changing them. */
export const ACTIVE = "mpreg/active/";
const REVOKED = "mpreg/revoked/";
/** Hubs vote when half of a ballot's time has passed, so one that ends this soon may be decided during a drill. */
const SOON_MS = 600_000;

export async function compare(
  wanted: AsyncIterable<BackupDocument>,
  restored: AsyncIterable<BackupDocument>,
): Promise<Comparison> {
  const now = Date.now();
  const expected = await itemsOf(wanted, now);
  const found = await itemsOf(restored, now);
  const differences: Difference[] = [];
  for (const [name, { group, key, value }] of expected) {
    const other = found.get(name);
    if (value !== null && other?.value !== value)
      differences.push({ group, key, what: other ? "different" : "missing" });
  }
  for (const [name, { group, key, value }] of found)
    if (value !== null && !expected.has(name)) differences.push({ group, key, what: "surplus" });
  return {
    keys: [...expected.values()].filter(({ kind, value }) => kind === "key" && value !== null).length,
    differences,
  };
}

async function itemsOf(documents: AsyncIterable<BackupDocument>, now: number): Promise<ReadonlyMap<string, Item>> {
  const all = new Map<string, Item>();
  for await (const document of documents) {
    const items = [...document.groups.flatMap((group) => [...ofGroup(group, now)]), ...ofSections(document, now)];
    for (const item of items) all.set(`${item.kind} ${item.group} ${item.key}`, item);
  }
  return all;
}

function* ofGroup(
  { group, keys, proposals = [], declarations = [], canaries = [] }: Group,
  now: number,
): Generator<Item> {
  for (const run of canaries) {
    // A promoted canary can clear itself.
    const value = run.state === "promoted" ? null : canonical(run as Json);
    yield { group, kind: "canary", key: `canary of ${run.namespace}/${run.service}`, value };
  }
  for (const { declaration, closures = [], pauses = [] } of declarations) {
    const about = { group, kind: "declaration" } as const;
    yield { ...about, key: `sites of ${declaration.namespace}`, value: canonical(declaration as Json) };
    for (const { host } of closures) yield { ...about, key: `maintenance of ${host}`, value: "true" };
    for (const { host } of pauses) yield { ...about, key: `DNS pause of ${host}`, value: "true" };
  }
  for (const { key, value } of keys) {
    if (key.startsWith(group === GLOBAL ? ACTIVE : DECIDED)) continue;
    // Hubs delete revocations that have expired.
    const isOver = key.startsWith(REVOKED) && Date.parse((value as { readonly expires_at: string }).expires_at) <= now;
    yield { group, kind: "key", key, value: isOver ? null : JSON.stringify(value) };
  }
  for (const { proposal_id, kind, key, value, expect, expires_at } of proposals) {
    // Hubs vote at once on a write, and against a ballot whose condition or federation decision does not hold.
    const mayBeRefused = key.startsWith(DECIDED) || (expect as { is_met: boolean } | undefined)?.is_met === false;
    const mayCommit = kind === "write" || Date.parse(expires_at) < now + SOON_MS;
    yield {
      group,
      kind: "proposal",
      key: proposal_id,
      value: mayCommit || mayBeRefused ? null : JSON.stringify([key, value]),
    };
    const hasLongEnded = Date.parse(expires_at) < now - SOON_MS;
    if (mayCommit && !hasLongEnded) yield { group, kind: "key", key, value: null };
  }
}

function* ofSections(document: BackupDocument, now: number): Generator<Item> {
  for (const entry of clustersIn(document)) {
    const { registration, draining, maintenance } = entry;
    const saved = entry.windows ?? (maintenance ? [{ ...maintenance, force: true }] : []);
    const windows = saved.filter(({ ends_at }) => Date.parse(ends_at) > now);
    // A cluster that sends heartbeats or is declared is saved only for its drain or window.
    const isSaved = (registration.ttl_ms === undefined && !entry.declared) || draining || windows.length > 0;
    const value = isSaved ? canonical([registration, draining, windows] as Json) : null;
    yield { group: "clusters", kind: "clusters", key: registration.cluster_id, value };
  }
  for (const { key, content } of document.eventual_keys?.entries ?? [])
    yield { group: "eventual_keys", kind: "eventual_keys", key, value: JSON.stringify(content) };
}
