/** `kv/*` and `txn`. */
import { z } from "zod";
import { parseExactly } from "../../../../hub-core/base/json/exact-json.ts";
import {
  type ConsulAnswer,
  ConsulError,
  type Endpoints,
  fields,
  notSupported,
  parseBody,
  tooLarge,
  uint64,
} from "../../formats/index.ts";
import type { ConsulCall, Handler } from "../call.ts";
import { entryView, readEntries } from "./entries.ts";
import { INVALID_SESSION, type Operation, READ_VERBS, transact, VERBS } from "./operations.ts";
import { blockingRead } from "./store.ts";

/** Maximum operations per transaction, as in Consul. */
export const MAX_OPERATIONS = 64;
/** Maximum prefix operations, such as `get-tree`, per transaction. Each may load all keys into memory. */
export const MAX_TREES = 4;
/** Maximum size of a value, as in Consul. */
const MAX_VALUE_BYTES = 512 * 1_024;
const NO_BYTES = new Uint8Array();

const transactionSchema = z.lazy(() => {
  const KV = fields({
    Verb: z.enum(VERBS),
    Key: z.string().default(""),
    // The command `base64` wraps its lines, and Go's decoder accepts that.
    Value: z
      .string()
      .overwrite((text) => text.replace(/[\r\n]/g, ""))
      .pipe(z.base64())
      .default(""),
    Flags: z.unknown().default(0),
    Index: z.int().min(0).default(0),
    Session: z.string().default(""),
  });
  return z.array(fields({ KV: KV.optional() }));
});

export const KEY_ENDPOINTS: Endpoints<Handler> = {
  "GET kv/*": read,
  "PUT kv/*": (call, key) => {
    const modes = (["cas", "acquire", "release"] as const).filter((mode) => call.query.has(mode));
    if (modes.length > 1) throw new ConsulError(400, `Conflicting flags: ${modes.join(" and ")}`);
    const verbs = { cas: "cas", acquire: "lock", release: "unlock" } as const;
    return write(call, key, modes[0] ? verbs[modes[0]] : "set");
  },
  "DELETE kv/*": (call, key) => {
    if (!call.query.has("recurse")) return write(call, key, call.query.has("cas") ? "delete-cas" : "delete");
    if (call.query.has("cas")) throw new ConsulError(400, "Conflicting flags: cas and recurse");
    return write(call, key, "delete-tree");
  },
  "PUT txn": runTransaction,
};

function read(call: ConsulCall, key: string): Promise<ConsulAnswer> {
  const { query } = call;
  const onlyNames = query.has("keys");
  const isPrefix = query.has("recurse") || onlyNames;
  if (key === "" && !isPrefix) throw new ConsulError(400, "Missing key name");
  return blockingRead(call, async () => {
    const { entries, revision, changedAt, watched } = await readEntries(call, { key, isPrefix, onlyNames });
    const state = { revision, changedAt, watched };
    const [first] = entries;
    if (onlyNames && (first || key === "")) {
      const names = entries.map((entry) => upToSeparator(entry.key, key, query.get("separator") ?? ""));
      return { body: [...new Set(names)], ...state };
    }
    if (!first) return { status: 404, ...state };
    const body = query.has("raw") && !isPrefix ? first.bytes : entries.map((entry) => entryView(entry, revision));
    return { body, ...state };
  });
}

function upToSeparator(key: string, prefix: string, separator: string): string {
  const at = separator === "" ? -1 : key.indexOf(separator, prefix.length);
  return at === -1 ? key : key.slice(0, at + separator.length);
}

async function write(call: ConsulCall, key: string, verb: Operation["verb"]): Promise<ConsulAnswer> {
  const { query } = call;
  const bytes = withinLimit(key, call.body);
  const flags = uint64(query.get("flags") ?? "0", "flags");
  const index = Number(uint64(query.get("cas") ?? "0", "cas"));
  const session = query.get("acquire") ?? query.get("release") ?? "";
  const [result] = (await transact(call, [{ verb, key, bytes, flags, index, session }])).results;
  // Clients create a new session when they see this status and text.
  if (result === INVALID_SESSION) throw new ConsulError(500, `${INVALID_SESSION} "${session}"`);
  return { body: typeof result !== "string" };
}

function withinLimit(key: string, value: Uint8Array): Uint8Array {
  if (value.length > MAX_VALUE_BYTES) throw tooLarge(`The value for the key "${key}"`, MAX_VALUE_BYTES);
  return value;
}

async function runTransaction(call: ConsulCall): Promise<ConsulAnswer> {
  const operations = parseOperations(call.body);
  const { results, revision } = await transact(call, operations);
  const errors: object[] = [];
  const entries: object[] = [];
  for (const [OpIndex, { verb, key }] of operations.entries()) {
    const result = results[OpIndex] ?? [];
    if (typeof result === "string") errors.push({ OpIndex, What: `failed to ${verb} key "${key}", ${result}` });
    else {
      const shown = verb.startsWith("get") ? result : result.map((entry) => ({ ...entry, bytes: NO_BYTES }));
      for (const entry of shown) entries.push({ KV: entryView(entry, revision) });
    }
  }
  const isReadOnly = operations.every(({ verb }) => READ_VERBS.some((reading) => reading === verb));
  const meta = isReadOnly && { Index: 0, LastContact: 0, KnownLeader: true, ConsistencyLevel: "" };
  const headers = isReadOnly && { index: 0 };
  if (errors.length > 0) return { status: 409, body: { Results: null, Errors: errors, ...meta }, ...headers };
  return { body: { Results: entries, Errors: null, ...meta }, ...headers };
}

function parseOperations(body: Uint8Array): Operation[] {
  const given = parseBody(body, transactionSchema, parseExactly);
  if (given.length > MAX_OPERATIONS || given.filter(({ KV }) => KV?.Verb.endsWith("-tree")).length > MAX_TREES)
    throw new ConsulError(413, `A transaction may have ${MAX_OPERATIONS} operations, ${MAX_TREES} of them on trees`);
  return given.map(({ KV }) => {
    if (!KV) throw notSupported("transactions on nodes, services and checks", "Each operation must have the field KV.");
    const { Verb: verb, Key: key, Index: index, Session: session } = KV;
    const bytes = withinLimit(key, Uint8Array.fromBase64(KV.Value));
    return { verb, key, index, session, bytes, flags: uint64(JSON.stringify(KV.Flags), "Flags") };
  });
}
