/** The declaration of a kind of request: who may send it, how it is counted and audited, and how it is answered. */

import type { AuditedChange } from "../../admin/audit/trail.ts";
import type { Caller } from "../../base/caller.ts";
import type { Priority } from "../../base/load/priorities.ts";
import type { ReplyContext } from "../../base/machine/outbox.ts";
import { beyondToken, covers, type Namespaces } from "../../base/namespaces.ts";
import { MAX_PAGE } from "../../base/page-size.ts";
import { answered, type Reply } from "../../base/problem.ts";
import type { ClusterId } from "../../base/types.ts";
import { hasLostTo, idTaken, type Registry } from "../../catalog/registry/index.ts";
import { MAX_PAGE_BYTES } from "../../protocols/state/strong/index.ts";
import type { IncomingRequest } from "../contract.ts";
import type { Subject } from "../lean/claims.ts";
import type { KernelAnswers, KernelRequest } from "./requests.ts";

export interface Rules<View, R, Ctx = ReplyContext> {
  /** The class under overload. `lib/http/priority.ts` gives an HTTP request the same class from its first line. */
  readonly priority: Priority | ((request: R) => Priority);
  /** Whether it counts towards the caller's write rate. */
  readonly isWrite: boolean;
  /** Only the archive records the changes after the first. */
  readonly audit: ((request: R, hub: View) => AuditedChange | readonly AuditedChange[]) | null;
  /**
   * How it keeps to the namespaces of a token. A function returns the refusal, or null.
   * - `filtered`: `answer` leaves other namespaces out.
   * - `at-edge`: the edge checks the keys or the question, or filters the answer.
   * - `unlimited-token`: the edge requires a token that is not limited to namespaces.
   * - `shared`: it reads data of the whole federation, or an edge sends it for its own work.
   * - `any-token`: like `shared`, but even a revoked token passes.
   */
  readonly access:
    | "filtered"
    | "at-edge"
    | "unlimited-token"
    | "shared"
    | "any-token"
    | ((request: R, limit: Namespaces, hub: View) => Reply | null);
  /** An agent's token is refused without this (DECIDE-13). A function returns the refusal, or null. */
  readonly agents?: true | ((request: R, caller: Caller) => Reply | null);
  /** Any further reason why this caller may not send it. */
  readonly refusal?: (hub: View, request: R, caller: Caller | undefined) => Reply | null;
  /** Whether it is refused while storage is full. It uses the runner's reserve if the function returns false. */
  readonly needsRoom?: true | ((hub: View, request: R) => boolean);
  /** Whether it is refused until the hub is synced. */
  readonly needsSync?: true | ((hub: View, request: R) => boolean);
  /**
   * The source of the answer. Until the hub is synced, an answer from `all-hubs` is marked as incomplete, and only a
   * 404 from `this-hub` is passed on. The mark stays while the records of some hubs are missing.
   */
  readonly reads?: "all-hubs" | "this-hub";
  /** Whether a lean hub refers it to a full one. The default is true for a feature's request, and false for the kernel's. */
  readonly needsCatalog?: true | ((hub: View, request: R) => boolean);
  /** A lean hub borrows the claims of other regions on this cluster, and then answers like a full one. */
  readonly subject?: (request: R) => Subject;
  /** Whether a hub that shuts down refuses it, so that it goes to another hub. */
  readonly isWork?: true | ((hub: View, request: R) => boolean);
  /** Whether a removed region still answers it, because it concerns only that region or its hubs (DECIDE-9). */
  readonly isRegional?: true | ((hub: View, request: R) => boolean);
  readonly isAnsweredAfterLeaving?: true;
  /** The cluster or lease that it keeps alive. */
  readonly keepsAlive?: (request: R) => string;
  /** Estimates an answer that can be larger than its request, so that the runner can limit the answers in progress. */
  readonly answerBytes?: (hub: View, request: R) => number;
  /** Returns nothing if it calls `ctx.reply` instead, now or in a later step. */
  readonly answer: (hub: View, request: R, ctx: Ctx, asked: IncomingRequest) => Reply | Deferred;
}

type Deferred = ReturnType<ReplyContext["reply"]>;

/** A kind without rules does not compile. */
export type RulesByKind<View, R extends { readonly kind: string }, Ctx = ReplyContext> = {
  readonly [Kind in R["kind"]]: Rules<View, R & { readonly kind: Kind }, Ctx>;
};

/** A feature's change to one of the kernel's requests. */
export interface Amendment<View, R, Answer> extends Pick<Rules<View, R>, "refusal"> {
  /** True if the request may use the runner's reserve while storage is full. */
  readonly isRepair?: (hub: View, request: R) => boolean;
  /** Runs in place of the kernel's answer, which `next` returns. */
  readonly answer?: (
    hub: View,
    request: R,
    next: (request: R) => Reply<Answer> | undefined,
    ctx: ReplyContext,
    asked: IncomingRequest,
  ) => Reply | Deferred;
}

export type Amendments<View> = {
  readonly [Kind in KernelRequest["kind"]]?: Amendment<
    View,
    KernelRequest & { readonly kind: Kind },
    KernelAnswers[Kind]
  >;
};

export const READ = { priority: "read", isWrite: false, audit: null } as const;
/** A read of the records of all hubs. */
export const LISTING = { ...READ, reads: "all-hubs" } as const;
/** A read of the clusters of all regions. */
export const CATALOG_LISTING = { ...LISTING, needsCatalog: true } as const;
export const WRITE = { priority: "write", isWrite: true } as const;
/** An operator needs these two to see an overload, and to end it. */
export const URGENT = { ...READ, priority: "urgent" } as const;
export const URGENT_WRITE = { priority: "urgent", isWrite: true } as const;

/** The size of a log line, an audit record, or a cluster as one line of an explanation. */
export const LINE_BYTES = 512;
export const pageOfLines = (): number => MAX_PAGE * LINE_BYTES;
export const onePage = (): number => MAX_PAGE_BYTES;

/** Adds fields to a successful answer. */
export function extended<T extends object>(reply: Reply<T> | undefined, more: (value: T) => object): Reply | undefined {
  return reply?.ok ? answered({ ...reply.value, ...more(reply.value) }, reply.status) : reply;
}

/** Restricts a list to the caller's namespaces, before its pagination. */
export function forCaller<T extends object>(filter: T, { caller }: IncomingRequest): T {
  return caller?.namespaces ? { ...filter, within: caller.namespaces } : filter;
}

export function inNamespace(asked: { readonly namespace?: string | undefined }, limit: Namespaces): Reply | null {
  const { namespace } = asked;
  if (namespace === undefined || covers(limit, namespace)) return null;
  return beyondToken(`this is about the namespace ${namespace}`, limit);
}

export function inClustersNamespace(
  { clusterId }: { readonly clusterId: ClusterId },
  limit: Namespaces,
  { registry }: { readonly registry: Pick<Registry, "catalog"> },
): Reply | null {
  const record = registry.catalog.cluster(clusterId)?.record;
  if (!record || covers(limit, record.namespace)) return null;
  if (hasLostTo(record, (namespace) => covers(limit, namespace))) return idTaken(clusterId);
  return beyondToken(`cluster ${clusterId} belongs to another namespace`, limit);
}
