/** Counts what simulated hubs receive and how long their steps take, by their role. */
import type { Hub } from "../../../hub-core/hub/index.ts";
import type { MachineKind } from "../../simulation/machine.ts";

export const ROLES = ["lean hub", "full local hub", "regional hub"] as const;
export type Role = (typeof ROLES)[number];

export interface Work {
  frames: number;
  bytes: number;
  ms: number;
}

export function roleOf({ self, registry }: Hub): Role | null {
  if (self.tier === "local") return registry.outlines.isLean ? "lean hub" : "full local hub";
  return self.tier === "regional" ? "regional hub" : null;
}

export class Meter {
  #work = new Map<Role | null, Work>();

  timing(kind: MachineKind<Hub>): MachineKind<Hub> {
    const create: MachineKind<Hub>["create"] = (...given) => {
      const hub = kind.create(...given);
      const step = hub.step.bind(hub);
      hub.step = (event, now) => {
        const began = performance.now();
        const effects = step(event, now);
        const work = this.#of(roleOf(hub));
        work.ms += performance.now() - began;
        work.frames += event.kind === "frame" ? 1 : 0;
        work.bytes += event.kind === "frame" ? event.bytes.length : 0;
        return effects;
      };
      return hub;
    };
    return { ...kind, create };
  }

  reset(): void {
    this.#work = new Map();
  }

  /** Returns the work of one hub of this role in a second. */
  perSecond(role: Role, hubs: readonly Hub[], seconds: number): Work {
    const hubSeconds = seconds * Math.max(1, hubs.filter((hub) => roleOf(hub) === role).length);
    const { frames, bytes, ms } = this.#of(role);
    return { frames: frames / hubSeconds, bytes: bytes / hubSeconds, ms: ms / hubSeconds };
  }

  #of(role: Role | null): Work {
    return this.#work.getOrInsertComputed(role, () => ({ frames: 0, bytes: 0, ms: 0 }));
  }
}

export function cellsOf({ frames, bytes, ms }: Work): string[] {
  return [frames.toFixed(1), (bytes / 1_000).toFixed(1), ms.toFixed(1)];
}
