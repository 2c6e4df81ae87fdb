/**
 * Calls MPREG's own operations with the client's token. Consul's endpoints are built on these calls, so they share the
 * authorization, validation, limits and failover of the rest of the API.
 */

import type { z } from "zod";
import type { Listing, Reply } from "../../../hub-core/base/problem.ts";
import type { Json } from "../../../hub-core/base/types.ts";
import { HeaderCopy } from "../../../lib/http/request-head.ts";
import type { Call as ApiCall } from "../../../workers/edge/filters/edge-env.ts";
import { bodyTooLarge, MAX_KEYS_BODY_BYTES } from "../../../workers/edge/filters/http/index.ts";
import { type Operation, perform } from "../../../workers/edge/filters/operation.ts";
import { PlainCall } from "../../../workers/edge/filters/plain-call.ts";
import { LargeReads } from "./large-reads.ts";
import { NativeError } from "./native-error.ts";

type Part<Route, Name extends string> = Route extends { request: Record<Name, infer Schema> } ? z.input<Schema> : never;

/** The input of an operation, before its validation. */
interface Given<Called extends Operation> {
  readonly params?: Part<Called["route"], "params">;
  readonly query?: Part<Called["route"], "query">;
  readonly headers?: Part<Called["route"], "headers">;
  readonly body?: unknown;
  /** Asks only the preferred hub of this region, even if another one knows more. */
  readonly isPinned?: boolean;
}

type ValueOf<Called extends Operation> = Extract<Awaited<ReturnType<Called["run"]>>, { ok: true }>["value"];

export class NativeApi {
  readonly reads = new LargeReads(() => this.#c.env.caller);
  /** Set by a partial answer. It has the missing hubs, or none while hubs are starting. */
  missingHubs: readonly string[] | null = null;
  readonly #c: ApiCall;

  constructor(c: ApiCall) {
    this.#c = c;
  }

  /** Throws `NativeError` if the operation refuses. */
  async run<Called extends Operation>(operation: Called, given: Given<Called> = {}): Promise<ValueOf<Called>> {
    const c = this.callOf(operation, given);
    // A value may grow when it is escaped, so the limit on bodies applies again.
    if ((await c.req.bytes()).length > MAX_KEYS_BODY_BYTES) throw new NativeError(bodyTooLarge(MAX_KEYS_BODY_BYTES));
    const reply = (await perform(operation, c, given.params ?? {}, given.body as Json | undefined)) as Reply;
    if (!reply.ok) throw new NativeError(reply.problem);
    const mark = reply.value as Listing | null;
    if (mark?.synced === false) this.missingHubs = mark.missing_hubs ?? [];
    return reply.value as ValueOf<Called>;
  }

  /** Reads one page of a list, and waits for a turn if the request has become large. */
  page<Called extends Operation>(operation: Called, given: Given<Called>): Promise<ValueOf<Called>> {
    return this.reads.read(() => this.run(operation, given));
  }

  /** The call has a URL and a body, because another region receives them if no hub here can answer. */
  callOf<Called extends Operation>({ route }: Called, given: Given<Called>): ApiCall {
    const { req, env } = this.#c;
    const [name = ""] = Object.values<string>(given.params ?? {});
    const pathWith = (text: string): string => route.path.replace(/:?\w*\{.*\}/, () => text);
    const query = new URLSearchParams(definedIn(given.query));
    const url = new URL(`${pathWith(encodeURIComponent(name))}?${query}`, req.url).href;
    const body = JSON.stringify(given.body);
    const own = { authorization: req.header("authorization"), origin: req.header("origin") };
    const all = { ...(given.headers ?? {}), ...own, "content-type": body && "application/json" };
    const head = { method: route.method.toUpperCase(), url, headers: new HeaderCopy(new Map(definedIn(all))) };
    // The last candidate is of the highest tier. Local hubs lack the metadata of other regions' clusters.
    const { candidates } = env.hubs;
    const hubs = env.hubs.among(given.isPinned ? candidates.slice(-1) : candidates.toReversed());
    return new PlainCall({ ...env, hubs, network: env.network }, head, pathWith(name), body);
  }
}

function definedIn(fields: unknown): [string, string][] {
  return Object.entries(fields ?? {}).filter(([, value]) => value !== undefined);
}
