/** A dead hub is `failed` for every living member of its groups within the bound that the configuration implies. */
import type { HubId, Millis } from "../../../hub-core/base/types.ts";
import { detectionBound } from "../bounds.ts";
import { Violation } from "../failure.ts";
import type { Invariant } from "./invariant.ts";

interface Learned {
  readonly incarnation: number;
  readonly at: Millis;
}

/**
 * The time limit starts at the failure, or when the observer learned of the failed incarnation if that is later. A
 * newly started observer may first learn of it from a hub that was frozen and still lists it as alive. This happens at
 * most once per run and incarnation, because `alive` never overrides `failed` at the same incarnation (SWIM-4).
 */
export function deadIsDetected(): Invariant {
  const name = "dead-is-detected";
  /** By `observer/run group`, then by subject. */
  const learned = new Map<string, Map<HubId, Learned>>();
  return {
    name,
    onMembers: (observer, insight, world) => {
      for (const [group, { others }] of insight.groups) {
        const key = `${observer.id}/${observer.run} ${group}`;
        const known = learned.getOrInsertComputed(key, () => new Map<HubId, Learned>());
        for (const { hubId, incarnation } of others) {
          if ((known.get(hubId)?.incarnation ?? -1) < incarnation)
            known.set(hubId, { incarnation, at: world.clock.now });
        }
      }
    },
    onSample: (observer, insight, world) => {
      const bound = detectionBound(observer.config);
      for (const [group, { others }] of insight.groups) {
        const known = learned.get(`${observer.id}/${observer.run} ${group}`);
        for (const member of others) {
          if (member.state === "failed" || member.state === "left") continue;
          const subject = world.hub(member.hubId);
          if (!subject?.death) continue;
          const learnedAt = known?.get(member.hubId)?.at ?? Number.NEGATIVE_INFINITY;
          const since = Math.max(subject.death.at, observer.calmSince, learnedAt);
          if (world.clock.now - since <= bound) continue;
          throw new Violation(
            name,
            `${subject.id} died (${subject.death.kind}) and is still ${member.state} for ${observer.id} after ${((world.clock.now - since) / 1_000).toFixed(1)} s; the bound is ${(bound / 1_000).toFixed(1)} s`,
          );
        }
      }
    },
  };
}
