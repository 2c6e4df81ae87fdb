/** Lets the hubs store their own keys in a group that applications have filled. */
import type { Command } from "../../base/wire/log.ts";

type Operation = Command["operation"];

/** Users cannot write below this prefix. */
const OWN = "mpreg/";

/** Returns the same writes with the condition `own-room`, or null unless all of them are the hubs' own. */
export function inOwnRoom(operation: Operation): Operation | null {
  if (operation.kind === "put") {
    const { key, value, lease, expect } = operation;
    const conditions = expect ? [{ kind: "version", key, version: expect.version } as const] : [];
    return inOwnRoom({
      kind: "transaction",
      conditions,
      writes: [{ kind: "put", key, value, lease, newHolder: false }],
    });
  }
  if (operation.kind !== "transaction") return null;
  const isOwn = operation.writes.every((write) => "key" in write && write.key.startsWith(OWN));
  return isOwn ? { ...operation, conditions: [...operation.conditions, { kind: "own-room" }] } : null;
}
