/** The snapshot encoding of strong keys. It is canonical, so equal states produce equal bytes on every replica. */
import { isJson } from "../../../base/json/is-json.ts";
import { DecodeError, type Reader, type Writer } from "../../../base/wire/bytes.ts";
import { id } from "../../../base/wire/catalog.ts";
import { type Decoded, list, nullable, struct, text, uint, union, variant } from "../../../base/wire/codec.ts";
import { KEY_BYTES, VALUE_BYTES } from "../../../base/wire/log.ts";
import { KeySpace, type Skip } from "./key-space.ts";
import { Leases } from "./leases.ts";
import { MAX_CHANGES, MAX_LEASES, OWN_ROOM } from "./limits.ts";
import { type StoredKey, storedKey, utf8Bytes } from "./stored-key.ts";
import { type KeyRevision, WatchHistory } from "./watch-history.ts";

const key = text(KEY_BYTES);
const standing = { value: text(VALUE_BYTES), createdAt: uint, heldSince: uint, lease: nullable(id) } as const;

const contents = struct({
  revision: uint,
  leases: list(struct({ lease: id, ttlMs: uint, grantedAt: uint, expiresAt: uint }), MAX_LEASES),
  keys: list(struct({ key, version: uint, ...standing }), OWN_ROOM.keys),
  forgotten: uint,
  changes: list(
    union({
      /** A put that is still the key's current version. Its value is not stored a second time. */
      latest: variant(1, { key, revision: uint }),
      replaced: variant(2, { key, revision: uint, ...standing }),
      deleted: variant(3, { key, revision: uint }),
    }),
    MAX_CHANGES,
  ),
});
type StoredChange = Decoded<typeof contents>["changes"][number];

/**
 * The history from before a skip. The snapshot's layout has no field for it, so these changes are stored under the
 * revision `forgotten`. A first change, of the empty key, has their real revisions as its value.
 */
interface BeforeSkip {
  readonly forgotten: number;
  readonly skips: readonly Skip[];
  readonly revisions: readonly number[];
}

export function writeContents(writer: Writer, space: KeySpace, leases: Leases): void {
  contents.write(writer, {
    revision: space.revision,
    leases: leases.sorted(),
    keys: [...space.sorted].map((name) => space.get(name) as StoredKey),
    forgotten: space.forgotten,
    changes: [
      ...beforeSkip(space),
      ...Array.from(space.history.since(space.forgotten) ?? [], (change) =>
        storedChange(change, space.get(change.key)),
      ),
    ],
  });
}

function beforeSkip({ history, skips, forgotten: revision }: KeySpace): StoredChange[] {
  const [oldest] = history;
  // In a full history, the oldest revision makes room for the first change.
  const forgotten = oldest && history.size === MAX_CHANGES ? oldest.revision : history.forgotten;
  if (forgotten >= revision) return [];
  const changes = [...(history.since(forgotten) ?? [])].filter((change) => change.revision <= revision);
  const value = JSON.stringify({
    forgotten,
    skips,
    revisions: changes.map((change) => change.revision),
  } satisfies BeforeSkip);
  return [
    { kind: "replaced", key: "", revision, value, createdAt: 0, heldSince: 0, lease: null },
    ...changes.map((change) => storedChange({ ...change, revision }, undefined)),
  ];
}

function storedChange({ revision, key, put }: KeyRevision, now: StoredKey | undefined): StoredChange {
  if (put === null) return { kind: "deleted", key, revision };
  return put === now ? { kind: "latest", key, revision } : { kind: "replaced", ...put, revision };
}

export function readContents(reader: Reader): { readonly space: KeySpace; readonly leases: Leases } {
  const stored = contents.read(reader);
  const leases = new Leases();
  for (const lease of stored.leases) leases.add({ ...lease, keys: new Set() });
  const keys = stored.keys.map(storedKey);
  if (keys.some(({ lease }) => lease !== null && !leases.get(lease)))
    throw new DecodeError("a key refers to an unknown lease");
  const latest = new Map(keys.map((one) => [one.key, one]));
  const [first] = stored.changes;
  const hasSkip = first?.kind === "replaced" && first.key === "" && first.revision === stored.forgotten;
  if (hasSkip && !isJson(first.value)) throw new DecodeError("the history before a skip has no revisions");
  const { forgotten, skips, revisions }: BeforeSkip = hasSkip
    ? JSON.parse(first.value)
    : { forgotten: stored.forgotten, skips: [], revisions: [] };
  const changes = stored.changes.slice(hasSkip ? 1 : 0).map((change, at): KeyRevision => {
    const key = change.key;
    const revision = revisions[at] ?? change.revision;
    if (change.kind === "deleted") return { revision, key, put: null };
    if (change.kind === "replaced") return { revision, key, put: replaced({ ...change, revision }) };
    const put = latest.get(key);
    if (put?.version !== revision) throw new DecodeError("a change does not match its key's version");
    return { revision, key, put };
  });
  return { space: new KeySpace(leases, stored.revision, keys, new WatchHistory(forgotten, changes), skips), leases };
}

function replaced({ kind: _, revision, ...rest }: Extract<StoredChange, { kind: "replaced" }>): StoredKey {
  return { ...rest, version: revision, bytes: utf8Bytes(rest.key) + utf8Bytes(rest.value) };
}
