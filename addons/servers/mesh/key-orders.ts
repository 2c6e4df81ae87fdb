/**
 * The messages that change a node's secrets. They are sealed with the key of that one server. So they reach it whichever
 * secret it has, and the join file of another server can neither read nor forge them.
 */
import { randomUUID } from "node:crypto";
import { hmac } from "../../../lib/http/hmac.ts";
import { seal, unseal } from "../../../lib/http/seal.ts";
import { ask, MeshFault } from "./wire.ts";

export const ORDER_TOPIC = "key-order";
export const MISSED_TOPIC = "missed-key-order";

export interface KeyOrder {
  /** A node obeys only a generation above its own, so a replay changes nothing. */
  readonly generation: number;
  /** The first one signs, and all are accepted. */
  readonly secrets: readonly string[];
  /** Sealed orders by `recipientOf`, which the node keeps for servers that have missed theirs or lost their disks. */
  readonly kept?: Readonly<Record<string, string>>;
  /** Another machine has this server's name now. Such an order changes no secret. */
  readonly isReplaced?: true;
}

export interface KeyStatus {
  readonly generation: number;
  /** True when all processes of the node use that generation. */
  readonly isSettled: boolean;
}

interface Sealed {
  readonly order: KeyOrder;
  readonly request: { readonly nonce: string; readonly order: KeyOrder | null; readonly kept: KeyOrder["kept"] };
  readonly status: KeyStatus & { readonly nonce: string };
}

export interface KeyedServer {
  readonly address: string;
  /** Its mesh port. */
  readonly port: number;
  readonly key: string;
}

export async function sealed<K extends keyof Sealed>(kind: K, content: Sealed[K], key: string): Promise<string> {
  return new Uint8Array(await seal(content, `key ${kind}`, key)).toBase64();
}

/** Null if it was sealed with another key, or is damaged. */
export async function opened<K extends keyof Sealed>(kind: K, text: unknown, key: string): Promise<Sealed[K] | null> {
  if (typeof text !== "string") return null;
  return (await unseal(new Uint8Array(Buffer.from(text, "base64")).buffer, `key ${kind}`, [key])) as Sealed[K] | null;
}

const recipientOf = (key: string): Promise<string> => hmac(key, "recipient");

/** The `kept` of other nodes, for the server with `key`. */
export async function keptFor(key: string, order: KeyOrder): Promise<Record<string, string>> {
  return { [await recipientOf(key)]: await sealed("order", order, key) };
}

export const REPLACED: KeyOrder = { generation: Number.MAX_SAFE_INTEGER, secrets: [], isReplaced: true };

/** Without an order, it only asks for the status, and adds `kept` to the node's own. Rejects with a `MeshFault`. */
export async function sendOrder(
  { key, ...at }: KeyedServer,
  order: KeyOrder | null,
  kept?: KeyOrder["kept"],
): Promise<KeyStatus> {
  const nonce = randomUUID();
  const value = await sealed("request", { nonce, order, kept }, key);
  const status = await opened("status", await ask({ ...at, trust: null }, { topic: ORDER_TOPIC, value }), key);
  if (status?.nonce !== nonce) throw new MeshFault("node_untrusted");
  return status;
}

/** The order that the node at `address` keeps for the server with `key`. Rejects with a `MeshFault`. */
export async function missedOrder({ key, ...at }: KeyedServer): Promise<KeyOrder | null> {
  const opening = { topic: MISSED_TOPIC, value: await recipientOf(key) };
  return opened("order", await ask({ ...at, trust: null }, opening), key);
}
