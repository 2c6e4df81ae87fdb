/** Long polls from edges that serve watchers. Each poll is answered when the catalog changes or its wait expires. */
import type { Splits } from "../../base/config/hub-config.ts";
import { isSame } from "../../base/json/shared-values.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { MirrorAnswer, MirrorRequest, MirrorSource } from "./mirror-source.ts";
import type { Pacer } from "./pacer.ts";

interface Waiting<Context> {
  readonly request: MirrorRequest;
  until: Millis;
  readonly finish: (answer: MirrorAnswer, ctx: Context) => void;
  /** Earliest time at which a change may be sent. */
  due: Millis;
  /** The newest version that had no changes for this poll. */
  checkedVersion: number | null;
}

/** Changes within this interval are batched into one answer. */
export const GATHER_MS: DurationMs = 50;
/** Maximum concurrent long polls, of which each edge isolate needs one. Further polls are answered immediately. */
export const MAX_WAITING = 1_024;

export class MirrorWaits<Context extends { readonly now: Millis }> {
  readonly #catalog: CatalogView;
  readonly #source: MirrorSource;
  readonly #pacer: Pacer;
  #waiting: Waiting<Context>[] = [];
  #splits: Splits = {};

  constructor(catalog: CatalogView, source: MirrorSource, pacer: Pacer) {
    this.#catalog = catalog;
    this.#source = source;
    this.#pacer = pacer;
  }

  submit(request: MirrorRequest, waitMs: DurationMs, ctx: Context, finish: Waiting<Context>["finish"]): void {
    const answer = this.#source.since(request);
    // Delay the answer until the pacer's next free time slot. An edge polls again immediately, so this limits the rate
    // of polls.
    const slotMs = Math.min(waitMs, this.#pacer.reserve(ctx.now));
    if ((hasChanges(answer) && slotMs < GATHER_MS) || this.#waiting.length >= MAX_WAITING) return finish(answer, ctx);
    this.#waiting.push({
      request,
      until: ctx.now + waitMs,
      finish,
      due: ctx.now + Math.max(GATHER_MS, slotMs),
      checkedVersion: hasChanges(answer) ? null : answer.version,
    });
  }

  /** Answers carry the splits, which are not part of the catalog. A change ends the waiting polls as soon as each is due. */
  noteSplits(splits: Splits): void {
    if (!isSame(splits, this.#splits)) for (const one of this.#waiting) one.until = Math.min(one.until, one.due);
    this.#splits = splits;
  }

  nextDeadline(): Millis {
    const { version } = this.#catalog;
    return this.#waiting.reduce(
      (next, { until, due, checkedVersion }) =>
        Math.min(next, checkedVersion === version ? until : Math.min(due, until)),
      Number.POSITIVE_INFINITY,
    );
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    const { version } = this.#catalog;
    this.#waiting = this.#waiting.filter((one) => {
      if (now < one.until && (now < one.due || one.checkedVersion === version)) return true;
      const answer = this.#source.since(one.request);
      if (now < one.until && !hasChanges(answer)) {
        one.due = now + GATHER_MS;
        one.checkedVersion = version;
        return true;
      }
      one.finish(answer, ctx);
      return false;
    });
  }

  /** Answers all polls when the hub leaves, so that the edges can poll another hub. */
  dismiss(ctx: Context): void {
    const dismissed = this.#waiting;
    this.#waiting = [];
    for (const { request, finish } of dismissed) finish(this.#source.since(request), ctx);
  }
}

function hasChanges({ whole, changes }: MirrorAnswer): boolean {
  return whole !== null || changes.length > 0;
}
