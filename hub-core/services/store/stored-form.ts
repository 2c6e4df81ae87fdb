/**
 * Declarations as secret strong keys. A namespace has one head, which lists its versions, and each version is
 * compressed and cut into parts that fit into a key. One transaction writes a version together with the head.
 */
import { deflateSync, inflateSync, strFromU8, strToU8 } from "fflate";
import { SECRET_PREFIX, type SecretKeys } from "../../base/wire/key-values.ts";
import type { TransactionWrite } from "../../base/wire/log.ts";
import type { Declaration, Revived, SiteVersion } from "../declaration/declaration.ts";

/** Every hub holds the declarations in memory, and so does every edge. */
export const MAX_DECLARATION_BYTES = 2 * 1_024 * 1_024;
export const MAX_DECLARED_BYTES = 4 * 1_024 * 1_024;
export const MAX_NAMESPACES = 1_000;
/** As base64, a part fits into a value, and all parts of a version fit into one log entry. */
const PART_BYTES = 48_000;
export const MAX_PACKED_BYTES = 10 * PART_BYTES;
/** Versions share the group's space with the keys of users. The previous version is kept whatever its size. */
export const MAX_VERSIONS = 10;
const MAX_HISTORY_BYTES = 512 * 1_024;

export interface StoredVersion extends SiteVersion {
  /** Orders the versions of all namespaces. Records name a declaration by it. */
  readonly stamp: number;
  /** Identifies the call that stored this version, so that its retry stores no other. */
  readonly request: { readonly key: string; readonly fingerprint: number };
  readonly json_bytes: number;
  readonly packed_bytes: number;
}

/** The role that a decision has given to one endpoint of a cluster. */
export interface Mark {
  readonly address: string;
  readonly id: string;
  readonly service: string;
  readonly version: string | null;
  /** `renamed` only records that the id once stood for this address. */
  readonly role: Revived["hold"] | "active" | "renamed";
}

/** The head must fit into one value. */
export const MAX_CLOSURES = 50;

/** A site that shows its page on purpose. */
export interface Closure {
  /** The site's first host in the current version. */
  readonly host: string;
  readonly since: string;
  /** The secret of the team's link. */
  readonly pass: string;
}

/** A pause of DNS as a backup holds it. A later `resume` has a higher revision. */
export interface SavedPause {
  readonly host: string;
  readonly revision: number;
}

/** A head is never deleted, so that the versions of a namespace only rise. */
export interface Head {
  readonly namespace: string;
  readonly cookie_key: string;
  readonly versions: readonly [current: StoredVersion, ...earlier: StoredVersion[]];
  /** The roles of endpoints that the current version no longer has. */
  readonly marks?: readonly Mark[];
  readonly closures?: readonly Closure[];
  /** The closures of sites that were removed, for a rollback. */
  readonly dormant?: readonly Closure[];
  /** When a maintenance last ended. A restore ignores the closures from before. */
  readonly reopened_at?: string;
  /** A restore stores them with the sites, so that no hub learns of a host before its pause. */
  readonly pauses?: readonly SavedPause[];
}

export interface Packed extends Pick<StoredVersion, "json_bytes" | "packed_bytes"> {
  readonly parts: readonly string[];
}

const HEAD = "/head";

export function headKey(namespace: string): string {
  return `${SECRET_PREFIX}${namespace}${HEAD}`;
}

export function headsIn(keys: SecretKeys): Map<string, Head> {
  const heads = [...keys.values()].flatMap(({ key, value }) => (key.endsWith(HEAD) ? [JSON.parse(value) as Head] : []));
  return new Map(heads.map((head) => [head.namespace, head]));
}

export function closureOf(
  head: Head | undefined,
  { hosts }: { readonly hosts: readonly string[] },
): Closure | undefined {
  return head?.closures?.find(({ host }) => host === hosts[0]);
}

export function stampOf(head: Head | undefined): number {
  return head?.versions[0].stamp ?? 0;
}

export function pack(declaration: Declaration): Packed {
  const json = strToU8(JSON.stringify(declaration));
  const packed = deflateSync(json);
  const parts: string[] = [];
  for (let at = 0; at < packed.length; at += PART_BYTES)
    parts.push(JSON.stringify(packed.subarray(at, at + PART_BYTES).toBase64()));
  return { parts, json_bytes: json.length, packed_bytes: packed.length };
}

export function unpack(parts: readonly string[]): Declaration {
  const packed = strToU8(parts.map((part) => atob(JSON.parse(part) as string)).join(""), true);
  return JSON.parse(strFromU8(inflateSync(packed))) as Declaration;
}

/** Returns null if a part is missing. The group of a region has only the current version. */
export function partsIn(keys: SecretKeys, namespace: string, version: StoredVersion): string[] | null {
  const parts = partKeys(namespace, version).map((key) => keys.get(key)?.value);
  return parts.every((part) => part !== undefined) ? parts : null;
}

/** The versions to keep once `current` is stored. */
export function keptVersions(current: StoredVersion, earlier: readonly StoredVersion[]): Head["versions"] {
  let bytes = 0;
  const kept = earlier.slice(0, MAX_VERSIONS - 1).filter(({ packed_bytes }, i) => {
    bytes += packed_bytes;
    return i === 0 || bytes <= MAX_HISTORY_BYTES;
  });
  return [current, ...kept];
}

/** Stores the head and the parts of its current version, and deletes the parts of all versions but these and `kept`. */
export function writesOf(
  keys: SecretKeys,
  head: Head,
  parts: readonly string[],
  kept: readonly StoredVersion[],
): TransactionWrite[] {
  const { namespace, versions } = head;
  const put = (key: string, value: string): TransactionWrite => ({
    kind: "put",
    key,
    value,
    lease: null,
    newHolder: false,
  });
  const needed = new Set([headKey(namespace), ...[versions[0], ...kept].flatMap((one) => partKeys(namespace, one))]);
  const surplus = [...keys.keys()].filter((key) => key.startsWith(`${SECRET_PREFIX}${namespace}/`) && !needed.has(key));
  return [
    ...partKeys(namespace, versions[0]).map((key, i) => put(key, parts[i] as string)),
    put(headKey(namespace), JSON.stringify(head)),
    ...surplus.map((key) => ({ kind: "delete", key }) as const),
  ];
}

/** `writesOf` with a condition, which keeps a delayed transaction from replacing a newer head. */
export function replacement(keys: SecretKeys, head: Head, parts: readonly string[], kept: readonly StoredVersion[]) {
  const key = headKey(head.namespace);
  const conditions = [{ kind: "version", key, version: keys.get(key)?.version ?? 0 } as const];
  return { conditions, writes: writesOf(keys, head, parts, kept) };
}

function partKeys(namespace: string, { stamp, packed_bytes }: StoredVersion): string[] {
  const length = Math.ceil(packed_bytes / PART_BYTES);
  return Array.from({ length }, (_, i) => `${SECRET_PREFIX}${namespace}/${stamp}/${i}`);
}
