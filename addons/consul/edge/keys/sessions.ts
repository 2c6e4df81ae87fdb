/**
 * A session is a lease with one key that describes it. A lock counts only while that key exists, so the expiry of the lease
 * releases all locks of the session at once. A second key outlives the first by the session's lock delay.
 *
 * A session with the check `serfHealth` must not outlive its agent for long, so it gets a short lease that the agent
 * renews. If it also has a longer TTL, its client renews a further lease, and the agent's renewals need that one.
 */
import { z } from "zod";
import { idSchema } from "../../../../hub-core/base/input/schemas.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import type { KeyAnswer } from "../../../../hub-core/base/wire/key-values.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "../../../../hub-core/protocols/state/strong/limits.ts";
import { grantLease, renewLease, revokeLease } from "../../../../workers/edge/handlers/keys/leases.ts";
import { putKey } from "../../../../workers/edge/handlers/keys/state/index.ts";
import { ask, reading } from "../../../../workers/edge/hub-client/index.ts";
import {
  AGENT_SESSION_MS,
  BY_AGENT,
  type ConsulAnswer,
  ConsulError,
  duration,
  durationMs,
  type Endpoints,
  indexes,
  knownFields,
  NANOSECONDS_PER_MS,
  NODE_ALIVE,
  notSupported,
  parseBody,
} from "../../formats/index.ts";
import type { ConsulCall, Handler } from "../call.ts";
import type { NativeApi } from "../native-api.ts";
import { ignoring, NativeError } from "../native-error.ts";
import { blockingRead, indexOf, type KeyRange, lastChange, readRange } from "./store.ts";
import type { SessionName } from "./values.ts";

const SHORTEST_TTL_MS: DurationMs = 10_000;
const DEFAULT_LOCK_DELAY_MS: DurationMs = 15_000;
const LONGEST_LOCK_DELAY_MS: DurationMs = 60_000;
const BEHAVIORS = ["release", "delete"] as const;

const createSchema = z.lazy(() =>
  knownFields({
    Name: z.string().max(512).default(""),
    Namespace: z.string().optional(),
    Node: z.string().max(128).optional(),
    TTL: z.string().max(32).default(""),
    // As in Consul, a number below 1,000 means seconds instead of nanoseconds.
    LockDelay: z.preprocess((n) => (typeof n === "number" && n < 1_000 ? `${n}s` : n), duration()).optional(),
    Behavior: z.enum(BEHAVIORS).default("release"),
    Checks: z.array(z.string()).optional(),
    NodeChecks: z.array(z.string()).optional(),
    ServiceChecks: z.array(z.unknown()).default([]),
    // Consul assigns these three too, whatever a client sends.
    ID: z.unknown().optional(),
    CreateIndex: z.unknown().optional(),
    ModifyIndex: z.unknown().optional(),
  }),
);

const storedSchema = z.lazy(() =>
  z.object({
    name: z.string(),
    node: z.string(),
    ttl: z.string(),
    behavior: z.enum(BEHAVIORS),
    checks: z.array(z.string()),
    lock_delay_ms: z.int(),
    lock_delay_lease: idSchema.nullable(),
    ttl_lease: idSchema.nullable().default(null),
  }),
);

type StoredSession = z.output<typeof storedSchema>;
export type Session = StoredSession & SessionName & { readonly stored: KeyAnswer };

export const SESSION_ENDPOINTS: Endpoints<Handler> = {
  "PUT session/create": create,
  "PUT session/renew/*": renew,
  "PUT session/destroy/*": destroy,
  "GET session/info/*": (call, id) => list(call, rangeOf(call, id)),
  "GET session/list": (call) => list(call, { key: sessionPrefix(call.namespace), isPrefix: true }),
  "GET session/node/*": (call, node) => list(call, { key: sessionPrefix(call.namespace), isPrefix: true }, node),
};

export function sessionPrefix(namespace: string): string {
  return `${namespace}/.consul/sessions/`;
}

export function sessionKey({ id, namespace }: SessionName): string {
  return sessionPrefix(namespace) + id;
}

export function lockDelayKey({ id, namespace }: SessionName): string {
  return `${namespace}/.consul/lock-delays/${id}`;
}

function ttlKey({ id, namespace }: SessionName): string {
  return `${namespace}/.consul/ttls/${id}`;
}

export async function findSession(call: ConsulCall, id: string): Promise<Session | undefined> {
  return (await readRange(call, rangeOf(call, id))).keys.flatMap(sessionIn)[0];
}

/**
 * Whether a session's internal key exists. It asks a hub directly and skips the namespace check, because a session of
 * another namespace may hold a lock on the caller's key.
 */
export async function exists({ c, query, method }: ConsulCall, key: string): Promise<boolean> {
  const consistency = method === "GET" && query.has("stale") ? "stale" : "linearizable";
  const instead = reading(c, `/api/state/${encodeURIComponent(key)}?consistency=${consistency}`);
  const request = { kind: "state-get", group: GLOBAL_GROUP, key, consistency } as const;
  const reply = await ask(c, request, { instead });
  if (reply.ok || reply.problem.code === "key_unknown") return reply.ok;
  throw new NativeError(reply.problem);
}

async function create(call: ConsulCall): Promise<ConsulAnswer> {
  const { api, namespace } = call;
  const asked = askedSession(call);
  const { leaseMs, ttlLeaseMs } = lifetimesOf(asked, call);
  const name = { id: crypto.randomUUID(), namespace };
  const hasDelay = asked.lock_delay_ms >= MIN_LEASE_MS && asked.behavior === "release";
  const stored: StoredSession = { ...asked, lock_delay_lease: null, ttl_lease: null };
  try {
    if (ttlLeaseMs !== null) stored.ttl_lease = await putWithLease(api, ttlKey(name), true, ttlLeaseMs);
    if (hasDelay)
      stored.lock_delay_lease = await putWithLease(api, lockDelayKey(name), true, leaseMs + asked.lock_delay_ms);
    await putWithLease(api, sessionKey(name), stored, leaseMs);
  } catch (error) {
    await changeLeases(api, revokeLease, [stored.ttl_lease, stored.lock_delay_lease]);
    throw error;
  }
  return { body: { ID: name.id } };
}

type Asked = Omit<StoredSession, "lock_delay_lease" | "ttl_lease">;

function askedSession({ body, node, namespace }: ConsulCall): Asked {
  const given = parseBody(body, createSchema);
  const { Namespace = namespace, TTL, Checks, NodeChecks, ServiceChecks } = given;
  if (Namespace !== namespace)
    throw new ConsulError(400, `The session's Namespace is "${Namespace}". Name it in the parameter ns too.`);
  const checks = Checks || NodeChecks ? [...new Set([...(Checks ?? []), ...(NodeChecks ?? [])])] : [NODE_ALIVE.id];
  if (ServiceChecks.length > 0 || checks.some((id) => id !== NODE_ALIVE.id))
    throw notSupported("ServiceChecks, or Checks and NodeChecks other than serfHealth", "Give the session a TTL.");
  const ttlMs = durationMs(TTL);
  if (ttlMs !== 0 && !(ttlMs >= SHORTEST_TTL_MS && ttlMs <= MAX_LEASE_MS))
    throw new ConsulError(400, `Invalid Session TTL "${TTL}": expected a duration from 10s to 24h`);
  return {
    name: given.Name,
    node: given.Node ?? node.name,
    ttl: TTL,
    behavior: given.Behavior,
    checks,
    lock_delay_ms: Math.min(given.LockDelay ?? DEFAULT_LOCK_DELAY_MS, LONGEST_LOCK_DELAY_MS),
  };
}

function lifetimesOf(asked: Asked, call: ConsulCall): { leaseMs: DurationMs; ttlLeaseMs: DurationMs | null } {
  const { ttl, checks, lock_delay_ms: delayMs } = asked;
  // As in Consul, a session expires after twice its TTL.
  const ttlMs = 2 * durationMs(ttl);
  const longestMs = Math.min(ttlMs || MAX_LEASE_MS, MAX_LEASE_MS - delayMs);
  const followsAgent =
    checks.length > 0 && (ttlMs === 0 ? call.isFromAgent : call.query.has(BY_AGENT) && isAtNode(asked, call));
  if (!followsAgent || longestMs <= AGENT_SESSION_MS) return { leaseMs: longestMs, ttlLeaseMs: null };
  return { leaseMs: AGENT_SESSION_MS, ttlLeaseMs: ttlMs === 0 ? null : longestMs };
}

function isAtNode(session: Asked, { isFromAgent, node }: ConsulCall): boolean {
  return isFromAgent && session.node.toLowerCase() === node.name.toLowerCase();
}

async function renew(call: ConsulCall, id: string): Promise<ConsulAnswer> {
  const session = await findSession(call, id);
  if (session && (await prolong(call, session))) {
    const needsAgent = session.ttl_lease !== null && call.query.has(BY_AGENT) && isAtNode(session, call);
    return { body: [{ ...sessionView(session), ...(needsAgent && { NeedsAgent: true }) }] };
  }
  throw new ConsulError(404, `Session id '${id}' not found`);
}

/** Returns false if the session has ended. */
async function prolong(call: ConsulCall, session: Session): Promise<boolean> {
  const { api, query } = call;
  const { ttl_lease: ttlLease } = session;
  if (ttlLease !== null) {
    const isInTime = await (query.has(BY_AGENT)
      ? exists(call, ttlKey(session))
      : changeLease(api, renewLease, ttlLease));
    if (!isInTime) return end(call, session).then(() => false);
    // A renewal through another node does not show that the session's own is alive.
    if (!isAtNode(session, call)) return true;
  }
  const [isRenewed = false] = await changeLeases(api, renewLease, [session.stored.lease, session.lock_delay_lease]);
  return isRenewed;
}

async function destroy(call: ConsulCall, id: string): Promise<ConsulAnswer> {
  const session = await findSession(call, id);
  if (session) await end(call, session);
  return { body: true };
}

async function end({ api }: ConsulCall, session: Session): Promise<void> {
  const { stored, lock_delay_lease, lock_delay_ms, ttl_lease } = session;
  await changeLease(api, revokeLease, stored.lease);
  // The lock delay starts when the session ends, so give its marker key a new lease of exactly that length.
  if (lock_delay_lease !== null) await putWithLease(api, lockDelayKey(session), true, lock_delay_ms);
  await changeLeases(api, revokeLease, [lock_delay_lease, ttl_lease]);
}

function list(call: ConsulCall, range: KeyRange, node?: string): Promise<ConsulAnswer> {
  return blockingRead(call, async () => {
    const listing = await readRange(call, range);
    const sessions = listing.keys.flatMap(sessionIn).filter((session) => node === undefined || session.node === node);
    const watched = [{ prefix: range.key, matches: () => true }];
    return { body: sessions.map(sessionView), revision: listing.revision, changedAt: lastChange(listing), watched };
  });
}

function rangeOf({ namespace }: ConsulCall, id: string): KeyRange {
  if (id === "") throw new ConsulError(400, "Missing session");
  return { key: sessionKey({ id: id.toLowerCase(), namespace }), isPrefix: false };
}

function sessionIn(stored: KeyAnswer): Session[] {
  const { data } = storedSchema.safeParse(stored.value);
  const [namespace = "", , , id = ""] = stored.key.split("/");
  return data ? [{ ...data, id, namespace, stored }] : [];
}

function sessionView({ id, name, node, lock_delay_ms, behavior, ttl, checks, stored }: Session): object {
  return {
    ID: id,
    Name: name,
    Node: node,
    LockDelay: lock_delay_ms * NANOSECONDS_PER_MS,
    Behavior: behavior,
    TTL: ttl,
    NodeChecks: checks,
    ServiceChecks: null,
    ...indexes(indexOf(stored.version)),
  };
}

/** Returns the id of the new lease. */
async function putWithLease(api: NativeApi, key: string, value: unknown, ttlMs: DurationMs): Promise<string> {
  const { lease_id: lease } = await api.run(grantLease, { body: { ttl_ms: ttlMs } });
  await api.run(putKey, { params: { key }, query: { lease }, body: value }).catch(async (error: unknown) => {
    await changeLease(api, revokeLease, lease);
    throw error;
  });
  return lease;
}

type LeaseChange = typeof renewLease | typeof revokeLease;

function changeLeases(api: NativeApi, change: LeaseChange, leases: readonly (string | null)[]): Promise<boolean[]> {
  return Promise.all(leases.map((lease) => changeLease(api, change, lease)));
}

/** Returns false if the lease does not exist. */
async function changeLease(api: NativeApi, change: LeaseChange, lease: string | null): Promise<boolean> {
  if (lease === null) return false;
  return (await api.run(change, { params: { id: lease } }).then(() => true, ignoring("lease_unknown"))) ?? false;
}
