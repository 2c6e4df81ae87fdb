/**
 * The messages that change a node's secrets. They are sealed with the key of that one server. So they reach it whichever
 * secret it has, and the join file of another server can neither read nor forge them.
 */
import { randomUUID } from "node:crypto";
import { hmac } from "../../lib/http/hmac.ts";
import { seal, unseal } from "../../lib/http/seal.ts";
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
}

export interface KeyStatus {
  readonly generation: number;
  /** True when all processes of the node use that generation. */
  readonly isSettled: boolean;
}

interface Sealed {
  readonly order: KeyOrder;
  readonly request: { readonly nonce: string; readonly order: KeyOrder | null };
  readonly status: KeyStatus & { readonly nonce: string };
}

export interface KeyedServer {
  readonly address: string;
  /** Its mesh port. */
  readonly port: number;
  readonly key: string;
}

export async function sealed<K extends keyof Sealed>(kind: K, content: Sealed[K], key: string): Promise<string> {
  return Buffer.from(await seal(content, `key ${kind}`, key)).toString("base64");
}

/** Null if it was sealed with another key, or is damaged. */
export async function opened<K extends keyof Sealed>(kind: K, text: unknown, key: string): Promise<Sealed[K] | null> {
  if (typeof text !== "string") return null;
  return (await unseal(new Uint8Array(Buffer.from(text, "base64")).buffer, `key ${kind}`, [key])) as Sealed[K] | null;
}

export const recipientOf = (key: string): Promise<string> => hmac(key, "recipient");

/** Without an order, it only asks for the status. Rejects with a `MeshFault`. */
export async function sendOrder({ key, ...at }: KeyedServer, order: KeyOrder | null): Promise<KeyStatus> {
  const nonce = randomUUID();
  const value = await sealed("request", { nonce, order }, key);
  const status = await opened("status", await ask({ ...at, trust: null }, { topic: ORDER_TOPIC, value }), key);
  if (status?.nonce !== nonce) throw new MeshFault("node_untrusted");
  return status;
}

/** The order that the node at `address` keeps for the server with `key`. */
export async function missedOrder({ key, ...at }: KeyedServer): Promise<KeyOrder | null> {
  const opening = { topic: MISSED_TOPIC, value: await recipientOf(key) };
  return opened("order", await ask({ ...at, trust: null }, opening).catch(() => null), key);
}
