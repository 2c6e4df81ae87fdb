/** A rumor is identified by (origin, seq), because an origin never reuses a sequence number. */
import type { HubId, Millis } from "../../base/types.ts";
import { type Rumor, rumor as rumorCodec } from "../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";

export type RumorKey = string;

export interface RumorId {
  readonly origin: HubId;
  readonly seq: number;
}

export function keyOf({ origin, seq }: RumorId): RumorKey {
  return `${seq}@${origin}`;
}

export function encodedBytes(rumor: Rumor): number {
  return rumorCodec.size(rumor, NEWEST_VERSION);
}

export function expired(rumor: Rumor, now: Millis): boolean {
  return rumor.expiresAt !== null && rumor.expiresAt <= now;
}
