/** A client of strong keys that performs random operations and records its history. */
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../hub-core/base/random.ts";
import { isPair } from "../linearizability/key-pair.ts";
import type { Action, Expectation, Operation, OutcomeOf } from "../linearizability/operation.ts";
import type { Recorder } from "../linearizability/recorder.ts";
import type { Transport } from "./strong-transports.ts";

/** Pauses after a failure and between operations. */
const REST_MS = 150;
const PAUSE_MS = 25;
/** Prefix of write-once keys, which reveal any lost acknowledged write. */
export const LEDGER = "ledger/";

export interface ClientOptions {
  readonly transport: Transport;
  readonly recorder: Recorder;
  readonly name: string;
  readonly keys: readonly string[];
  readonly seed: number;
}

export class StrongClient {
  readonly #o: ClientOptions;
  readonly #random: Random;
  /** The last state of each key that this client saw. */
  readonly #known = new Map<string, Expectation>();
  #written = 0;

  constructor(options: ClientOptions) {
    this.#o = options;
    this.#random = new Random(options.seed);
  }

  async runUntil(over: () => boolean): Promise<void> {
    while (!over()) {
      const answered = await this.#act();
      await sleep(answered ? PAUSE_MS : REST_MS);
    }
  }

  /** @returns whether it was answered. */
  #act(): Promise<boolean> {
    const { name, keys } = this.#o;
    const key = this.#random.pick(keys) as string;
    const value = `${name} ${++this.#written}`;
    const version = this.#known.get(key) ?? "absent";
    const draw = this.#random.float();
    if (draw < 0.35) return this.perform({ kind: "read", key, consistency: "linearizable" });
    if (draw < 0.55) return this.perform({ kind: "write", key, value });
    if (draw < 0.7) return this.perform({ kind: "cas", key, value, expect: version });
    // A transaction does not report whether a deleted key existed, so a pair is deleted only at a known version.
    if (draw < 0.75 && !isPair(key)) return this.perform({ kind: "delete", key, expect: null });
    if (draw < 0.8 && version !== "absent") return this.perform({ kind: "delete", key, expect: version });
    return this.perform({ kind: "cas", key: `${LEDGER}${name}/${this.#written}`, value, expect: "absent" });
  }

  async perform<Kind extends Operation["kind"]>(action: Extract<Action, { readonly kind: Kind }>): Promise<boolean> {
    const { recorder, name, transport } = this.#o;
    const started = recorder.start<Kind>(name, action);
    const outcome = await transport(action);
    started.finish(outcome as OutcomeOf<Kind>);
    this.#learn(action.key, outcome);
    return outcome.kind !== "unknown" && outcome.kind !== "refused";
  }

  #learn(key: string, outcome: Operation["outcome"]): void {
    if (outcome.kind === "found" || outcome.kind === "written") this.#known.set(key, outcome.version);
    else if (outcome.kind === "mismatch" && outcome.seen !== null) this.#known.set(key, outcome.seen);
    else if (outcome.kind === "absent" || outcome.kind === "deleted") this.#known.delete(key);
  }
}

/** Splits a history's ledger keys into acknowledged ones and those with an unknown outcome. */
export function ledgerOf(history: readonly Operation[]): {
  readonly acknowledged: string[];
  readonly inDoubt: string[];
} {
  const written = (kind: Operation["outcome"]["kind"]): string[] =>
    history.filter(({ key, outcome }) => key.startsWith(LEDGER) && outcome.kind === kind).map(({ key }) => key);
  return { acknowledged: written("written"), inDoubt: written("unknown") };
}
