/**
 * A pair is two keys that transactions always change together. A history names it by their prefix. If transactions are
 * atomic, the pair behaves like a single key, so the model of one key can check it.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { Json } from "../../hub-core/base/types.ts";
import { type HttpAnswer, outcomeOf } from "./http-outcome.ts";
import type { Action, Operation } from "./operation.ts";

interface Transaction {
  readonly conditions: { key: string; version: number }[];
  readonly writes: ({ op: "put"; key: string; value: Json } | { op: "delete"; key: string })[];
}

const committed = z.object({ revision: z.int() });
const listing = z.object({ keys: z.array(z.object({ value: z.json(), version: z.int() })) });

export function isPair(key: string): boolean {
  return key.endsWith("/");
}

/** The keys of the store that a key of a history stands for. */
export function storedKeys(key: string): string[] {
  return isPair(key) ? [`${key}left`, `${key}right`] : [key];
}

export function transactionOf(action: Exclude<Action, { kind: "read" }>): Transaction {
  const keys = storedKeys(action.key);
  const expect = action.kind === "write" ? null : action.expect;
  return {
    conditions: expect === null ? [] : keys.map((key) => ({ key, version: expect === "absent" ? 0 : expect })),
    writes: keys.map((key) =>
      action.kind === "delete" ? { op: "delete", key } : { op: "put", key, value: action.value },
    ),
  };
}

/** Maps the response to a transaction, or to a listing of the pair, to an outcome. */
export function pairOutcomeOf(kind: Operation["kind"], answer: HttpAnswer): Operation["outcome"] {
  if (answer.status !== 200 || kind === "delete") return outcomeOf(kind, answer);
  if (kind !== "read") {
    const { revision } = committed.parse(answer.body);
    return { kind: "written", version: revision, revision, created: null };
  }
  const { keys } = listing.parse(answer.body);
  const [left, right] = keys;
  if (!left) return { kind: "absent" };
  // No client writes `torn`, so no order can explain a listing that shows half of a transaction.
  return { kind: "found", version: left.version, value: isDeepStrictEqual(left, right) ? left.value : { torn: keys } };
}
