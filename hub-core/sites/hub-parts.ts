import type { ReplyContext } from "../common/outbox.ts";
import type { Reply } from "../common/problem.ts";
import type { GroupId, HubIdentity, Millis } from "../common/types.ts";
import type { HubConfig } from "../config/hub-config.ts";
import type { Consensus, GroupRequest } from "../consensus/index.ts";
import type { Links } from "../links/index.ts";
import type { Registry } from "../registry/index.ts";
import type { KeyValues } from "../wire/key-values.ts";

/** Everything that this layer needs from the hub that runs it. Each user picks its part. */
export interface HubParts {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly now: Millis;
  readonly links: Links;
  readonly registry: Registry;
  readonly catchUp: { done(now: Millis): boolean };
  readonly decisions: { exclusion(): Reply<never> | null };
  readonly departure: { readonly state: "running" | "finishing" | "leaving" | "left" };
  readonly storage: { readonly shortage: string | null };
  readonly agreement: {
    all(): readonly Consensus[];
    of(group: GroupId): Consensus | undefined;
    elsewhere(group: GroupId): Reply<never>;
    settle(group: GroupId, ctx: ReplyContext): void;
    catalogChanged(ctx: ReplyContext): void;
    readSecrets(id: string, ctx: ReplyContext, answer: (keyValues: KeyValues) => Reply): void;
    writeSecrets(id: string, transaction: GroupRequest, ctx: ReplyContext): void;
  };
  known(): HubIdentity[];
}
