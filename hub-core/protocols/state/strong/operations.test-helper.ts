/** Shorthand constructors for operations on strong keys. */
import type { Reply } from "../../../base/problem.ts";
import type { OperationOf } from "../../../base/wire/log.ts";

export const START = 1_700_000_000_000;

type More<K extends "put" | "delete"> = Partial<Omit<OperationOf<K>, "kind" | "key" | "value">>;

export function put(key: string, value: unknown, more: More<"put"> = {}): OperationOf<"put"> {
  return { kind: "put", key, value: JSON.stringify(value), expect: null, fence: null, lease: null, ...more };
}

export function del(key: string, more: More<"delete"> = {}): OperationOf<"delete"> {
  return { kind: "delete", key, expect: null, fence: null, ...more };
}

export function grant(lease: string, ttlMs: number): OperationOf<"lease-grant"> {
  return { kind: "lease-grant", lease, ttlMs };
}

/** Returns the value of a successful reply. Throws for an error. */
// biome-ignore lint/suspicious/noExplicitAny: what is inside is what the test is about
export function inside(reply: Reply | undefined): any {
  if (!reply?.ok) throw new Error(`refused: ${JSON.stringify(reply)}`);
  return reply.value;
}

/** Status and code of a refusal, or the status of an answer. */
export function briefly(reply: Reply | undefined): string {
  if (!reply) return "nothing";
  return reply.ok ? `${reply.status}` : `${reply.problem.status} ${reply.problem.code}`;
}
