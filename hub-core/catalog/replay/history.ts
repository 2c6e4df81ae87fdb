/** Retains past catalog versions as one snapshot plus the changes between marked versions. */
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { Mirror, type MirrorAnswer, MirrorSource } from "../mirror/index.ts";

/** Maximum size of the retained changes. When it is exceeded, the older half is dropped. */
const MAX_BYTES = 2 * 1_024 * 1_024;
const MAX_MARKS = 4_096;

export class History {
  readonly #source: MirrorSource;
  #whole: MirrorAnswer | null = null;
  #steps: MirrorAnswer[] = [];
  #bytes = 0;

  constructor(source: MirrorSource) {
    this.#source = source;
  }

  /** Retains the current catalog version. */
  mark(): void {
    const newest = this.#steps.at(-1) ?? this.#whole;
    const standing = newest && { hubId: newest.hub_id, version: newest.version };
    const answer = this.#source.since({ standing, protocolVersion: NEWEST_VERSION });
    if (answer.whole) {
      this.#begin(answer);
      return;
    }
    if (answer.version === newest?.version) return;
    this.#steps.push(answer);
    this.#bytes += answer.changes.length;
    if (this.#bytes > MAX_BYTES || this.#steps.length > MAX_MARKS) this.#forgetHalf();
  }

  has(version: number): boolean {
    return this.#whole?.version === version || this.#steps.some((step) => step.version === version);
  }

  /** Rebuilds the catalog at `version`. Returns null if that version was never marked or has been dropped. */
  at(version: number): Mirror | null {
    if (!this.#whole || version < this.#whole.version) return null;
    const mirror = new Mirror(this.#whole);
    for (const step of this.#steps) {
      if (step.version > version) break;
      mirror.follow(step);
    }
    return mirror.version === version ? mirror : null;
  }

  #begin(whole: MirrorAnswer): void {
    this.#whole = whole;
    this.#steps = [];
    this.#bytes = 0;
  }

  #forgetHalf(): void {
    const steps = this.#steps;
    const middle = steps[Math.floor(steps.length / 2)] as MirrorAnswer;
    const then = this.at(middle.version);
    if (!then) return;
    const whole = new MirrorSource(middle.hub_id, then).since({ standing: null, protocolVersion: NEWEST_VERSION });
    this.#begin({ ...whole, version: middle.version, network_version: middle.network_version });
    this.#steps = steps.filter(({ version }) => version > middle.version);
    this.#bytes = this.#steps.reduce((sum, { changes }) => sum + changes.length, 0);
  }
}
