import type { HubConfig } from "../base/config/hub-config.ts";
import type { ReplyContext } from "../base/machine/outbox.ts";
import type { Reply } from "../base/problem.ts";
import type { GroupId, HubIdentity, Millis } from "../base/types.ts";
import type { KeyValues } from "../base/wire/key-values.ts";
import type { Registry } from "../catalog/registry/index.ts";
import type { Consensus, GroupRequest } from "../protocols/consensus/index.ts";
import type { Links } from "../protocols/links/index.ts";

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
