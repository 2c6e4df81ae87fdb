import { describedKeys, latestKeys } from "../../admin/group-logs/log-repair.ts";
import type { ReplyContext } from "../../base/machine/outbox.ts";
import { answered } from "../../base/problem.ts";
import { DEFAULT_NAMESPACE, type Json } from "../../base/types.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { Feature, Host } from "../../hub/feature.ts";
import { extended } from "../../hub/requests/rules.ts";
import type { Consensus } from "../../protocols/consensus/index.ts";
import { type AllRules, Declarations, nextStamp } from "./declarations.ts";
import { headsIn, partsIn, replacement, unpack } from "./stored-form.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    declarations: {
      state: Declarations;
      answers: {
        "group-log-get": { readonly namespaces: readonly string[] };
        "group-log-export": { readonly declarations: readonly Json[] };
      };
    };
  }
}

declare module "../../hub/requests/routes.ts" {
  interface SyncRequest {
    /** An isolate that omits it gets no rules. */
    readonly rulesDigest?: AllRules["digest"] | null;
  }
  interface SyncAnswer {
    /** The rules of all sites, which contain secrets. Absent if the isolate has them. */
    readonly rules?: AllRules;
  }
  interface CatalogUpdate {
    /** The digest of the sites' rules, and whether this catalog has their clusters. */
    readonly sites?: { readonly digest: AllRules["digest"]; readonly isComplete: boolean };
  }
}

export const declarations: Feature<"declarations"> = {
  name: "declarations",
  needs: [],
  records: [],
  open: (hub) => new Declarations(hub),
  isUsed: ({ agreement }) => agreement.all().some(({ state }) => state.keyValues.secrets().size > 0),
  readLogs: (hub) => hub.declarations.read(hub.now),
  review: (hub, ctx) => hub.declarations.review(ctx),
  prepareCheck: (hub, check) => hub.declarations.addressed(check),
  describeCatalog: (hub) => ({
    sites: { digest: hub.declarations.rules.digest, isComplete: hub.registry.declared.isComplete(hub.now) },
  }),
  requests: {},
  amends: {
    "edge-sync": {
      answer: ({ declarations: { rules } }, request, next) => {
        const lacksRules = request.mirror && request.rulesDigest !== undefined && request.rulesDigest !== rules.digest;
        return lacksRules ? extended(next(request), () => ({ rules })) : next(request);
      },
    },
    "group-log-get": {
      answer: ({ agreement }, request, next) =>
        extended(next(request), () => ({
          namespaces: [...headsIn(describedKeys(agreement.of(request.group) as Consensus).secrets()).keys()],
        })),
    },
    "group-log-export": {
      answer: ({ agreement }, request, next) =>
        extended(next(request), () => ({
          declarations: request.cursor === undefined ? declarationsIn(agreement.of(request.group) as Consensus) : [],
        })),
    },
    "group-log-repair": {
      answer: (hub, request, next, ctx, { id }) => {
        const reply = next(request);
        const { step, namespace = DEFAULT_NAMESPACE } = request;
        return reply?.ok && step === "republish" ? republish(hub, id, namespace, ctx) : reply;
      },
    },
  },
};

function declarationsIn(consensus: Consensus): unknown[] {
  const keys = latestKeys(consensus).secrets();
  const parts = Array.from(headsIn(keys).values(), ({ namespace, versions }) => partsIn(keys, namespace, versions[0]));
  return parts.flatMap((each) => (each ? [unpack(each)] : []));
}

/** Renews the stamp of a declaration. Hubs and regions would otherwise keep a later one from the discarded log. */
function republish({ agreement, registry }: Host, id: string, namespace: string, ctx: ReplyContext): void {
  const keys = agreement.of(GLOBAL_GROUP)?.state.keyValues.secrets() ?? new Map();
  const head = headsIn(keys).get(namespace);
  const parts = head && partsIn(keys, namespace, head.versions[0]);
  if (!head || !parts) return ctx.reply(id, answered(null));
  const [current, ...earlier] = head.versions;
  const versions = [{ ...current, stamp: nextStamp(registry, ctx.now) }, ...earlier] as const;
  const change = replacement(keys, { ...head, versions }, parts, earlier);
  agreement.writeSecrets(id, { kind: "state-transaction", group: GLOBAL_GROUP, ...change }, ctx);
}
