/** The rules of all requests that a hub with these features answers. Edges and runners read them too. */

import { type Priority, SMALL_ANSWER_BYTES } from "../../base/load/priorities.ts";
import type { Reply } from "../../base/problem.ts";
import { invariant } from "../../base/types.ts";
import type { StepContext } from "../effects.ts";
import type { AnyFeature } from "../feature.ts";
import type { Hub } from "../hub.ts";
import { CLUSTER_RULES } from "./clusters.ts";
import { KEY_RULES } from "./keys.ts";
import { OPERATION_RULES } from "./operations.ts";
import type { KernelRequest, Request } from "./requests.ts";
import { ROUTE_RULES } from "./routes.ts";
import type { Amendment, Rules, RulesByKind } from "./rules.ts";

/** The functions of these rules take what `viewOf` returns. */
export interface KnownRules extends Rules<unknown, Request, StepContext> {
  viewOf(hub: Hub): unknown;
}

export class RequestTable {
  readonly #rules = new Map<string, KnownRules>();

  constructor(features: readonly AnyFeature[]) {
    const kernel: RulesByKind<Hub, KernelRequest, StepContext> = {
      ...CLUSTER_RULES,
      ...KEY_RULES,
      ...OPERATION_RULES,
      ...ROUTE_RULES,
    };
    for (const [kind, rules] of Object.entries(kernel))
      this.#add({ [kind]: rules }, (hub) => hub, kind in OPERATION_RULES ? { isRegional: true } : {});
    for (const { requests, amends = {} } of features) {
      this.#add(requests, (hub) => hub.features.view, { needsCatalog: true });
      for (const [kind, amendment] of Object.entries(amends))
        this.#rules.set(kind, amended(this.#rules.get(kind) as KnownRules, amendment as AnyAmendment));
    }
  }

  /** Returns undefined for a request of a newer build, or of a feature that is absent. */
  of({ kind }: Pick<Request, "kind">): KnownRules | undefined {
    return this.#rules.get(kind);
  }

  /** Only a hub can know `answerBytes`. */
  priorityOf(request: Request, answerBytes = 0): Priority {
    const declared = this.of(request)?.priority ?? "read";
    const priority = typeof declared === "function" ? declared(request) : declared;
    return priority === "read" && answerBytes > SMALL_ANSWER_BYTES ? "listing" : priority;
  }

  keptAliveBy(request: Request): string | null {
    return this.of(request)?.keepsAlive?.(request) ?? null;
  }

  #add(byKind: object, viewOf: KnownRules["viewOf"], defaults: Partial<KnownRules> = {}): void {
    for (const [kind, rules] of Object.entries(byKind)) {
      invariant(!this.#rules.has(kind), `the request ${kind} is declared once`);
      this.#rules.set(kind, { ...defaults, ...rules, viewOf });
    }
  }
}

export function holds(rule: KnownRules["isWork"], view: unknown, request: Request): boolean {
  return rule !== undefined && (rule === true || rule(view, request));
}

type AnyAmendment = Amendment<unknown, Request, unknown>;

function amended(rules: KnownRules, { refusal, isRepair, answer }: AnyAmendment): KnownRules {
  const view = (hub: unknown): unknown => (hub as Hub).features.view;
  return {
    ...rules,
    ...(refusal && { refusal: (hub, ...asked) => rules.refusal?.(hub, ...asked) ?? refusal(view(hub), ...asked) }),
    ...(isRepair && { needsRoom: (hub, asked) => holds(rules.needsRoom, hub, asked) && !isRepair(view(hub), asked) }),
    ...(answer && {
      answer: (hub, request, ctx, asked) =>
        answer(view(hub), request, (changed) => rules.answer(hub, changed, ctx, asked) as Reply, ctx, asked),
    }),
  };
}
