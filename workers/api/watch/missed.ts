/** Fetches changes from a hub when a client resumes from a position older than this isolate's history. */
import type { Namespaces } from "../../../hub-core/base/namespaces.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import type { MirrorPosition } from "../../../hub-core/catalog/mirror/index.ts";
import { isVisible } from "../../../lib/catalog-events.ts";
import type { Change } from "../../isolate/watch/changes.ts";
import { changesIn } from "../../isolate/watch/differences.ts";
import type { Hubs } from "../../isolate/watch/feed.ts";

export interface Missed {
  readonly changes: readonly Change[];
  readonly standing: MirrorPosition;
}

const ANSWER_WITHIN_MS: DurationMs = 3_000;

/** Returns null if the hub no longer has the changes, or if they cannot be safely filtered by `namespaces`. */
export async function missedSince(since: MirrorPosition, hubs: Hubs, namespaces: Namespaces): Promise<Missed | null> {
  const question = { kind: "mirror", standing: since, protocolVersion: NEWEST_VERSION } as const;
  const reply = await hubs.ask(since.hubId, question, ANSWER_WITHIN_MS);
  if (!reply.ok) return null;
  const { hub_id: hubId, version, whole } = reply.value;
  if (whole !== null || hubId !== since.hubId) return null;
  const standing = { hubId, version };
  const missed = changesIn(reply.value).map((named): Change => ({ ...named, before: "unknown", standing }));
  const isClear = ({ kind, after }: Change) => kind === "hubs" || (after !== null && isVisible(after, namespaces));
  return namespaces === null || missed.every(isClear) ? { changes: missed, standing } : null;
}
