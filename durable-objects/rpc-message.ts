/**
 * RPC between an edge and a hub uses structured clone, which cannot copy `JSON.rawJSON` values. A message that contains
 * such an exact number is sent as JSON text instead.
 */
import { hasExactNumber, parseExactly } from "../hub-core/base/json/exact-json.ts";

export type RpcMessage<T> = T | { readonly json: string };

export function sent<T extends object>(message: T): RpcMessage<T> {
  return hasExactNumber(message) ? { json: JSON.stringify(message) } : message;
}

export function received<T extends object>(message: RpcMessage<T>): T {
  return "json" in message ? (parseExactly(message.json) as T) : message;
}
