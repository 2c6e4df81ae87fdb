/**
 * Carries an edge's sync to a hub with `fetch`. An RPC would keep the hub awake, and billed, until the caller has received
 * the answer and released it. That is a round trip, and most edges are far away.
 *
 * The response is a line of JSON, followed by the bytes of the catalog.
 */
import type { Reply } from "../hub-core/base/problem.ts";
import type { AnswerTo, Question, ReplyTo } from "../hub-core/hub/index.ts";
import type { CallTimes } from "./waits.ts";

const SYNC_URL = "https://hub/sync";
const LINE_FEED = 10;

interface SyncCall {
  readonly question: Question;
  readonly times: CallTimes;
}

interface Head {
  /** Without the bytes of its catalog. */
  readonly reply: ReplyTo<"edge-sync">;
  /** The length of the catalog's snapshot, which comes before its changes. */
  readonly whole?: number | undefined;
}

/** Requests from outside never have this path, so only the edge in front of this hub can send it. */
export const isSyncCall = ({ url }: Request): boolean => /^https?:\/\/hub\/sync$/.test(url);

export async function callSync(hub: { fetch(request: Request): Promise<Response> }, call: SyncCall): Promise<Reply> {
  const response = await hub.fetch(new Request(SYNC_URL, { method: "POST", body: JSON.stringify(call) }));
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (!response.ok) throw new Error(`the hub answered a sync with ${response.status}`);
  const start = bytes.indexOf(LINE_FEED) + 1;
  const { reply, whole } = JSON.parse(new TextDecoder().decode(bytes.subarray(0, start))) as Head;
  const end = start + (whole ?? 0);
  return withBytes(reply, { whole: whole === undefined ? null : bytes.slice(start, end), changes: bytes.slice(end) });
}

export async function answerSync(request: Request, ask: (call: SyncCall) => Promise<Reply>): Promise<Response> {
  const reply = (await ask(await request.json())) as ReplyTo<"edge-sync">;
  const { whole, changes }: Partial<CatalogBytes> = (reply.ok && reply.value.catalog) || {};
  const head: Head = { reply: withBytes(reply, { whole: null, changes: new Uint8Array() }), whole: whole?.length };
  const line = new TextEncoder().encode(`${JSON.stringify(head)}\n`);
  const body = new Uint8Array(line.length + (whole?.length ?? 0) + (changes?.length ?? 0));
  body.set(line);
  if (whole) body.set(whole, line.length);
  if (changes) body.set(changes, body.length - changes.length);
  return new Response(body);
}

type CatalogBytes = Pick<AnswerTo<"mirror">, "whole" | "changes">;

function withBytes(reply: ReplyTo<"edge-sync">, bytes: CatalogBytes): ReplyTo<"edge-sync"> {
  if (!reply.ok || !reply.value.catalog) return reply;
  return { ...reply, value: { ...reply.value, catalog: { ...reply.value.catalog, ...bytes } } };
}
