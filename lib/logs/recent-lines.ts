/** The latest log lines of a hub, for `GET /admin/logs`. They are not stored, because the platform bills each row that is written. */
import {
  LOG_LEVELS,
  type LogLevel,
  type LogLine,
  type LogPage,
  type LogQuery,
} from "../../hub-core/base/telemetry/log-events.ts";
import type { HubId } from "../../hub-core/base/types.ts";

/** Each level has its own budget, so that a burst of ordinary lines does not evict the last error. */
export const CHARACTERS_PER_LEVEL = 64 * 1_024;

interface Queue {
  readonly lines: { readonly number: number; readonly text: string }[];
  characters: number;
  lastEvicted: number;
}

export class RecentLines {
  /** Line numbers begin again after a restart. This id distinguishes the positions from before it. */
  readonly #id = crypto.randomUUID().slice(0, 8);
  readonly #queues = new Map<LogLevel, Queue>();
  #count = 0;

  add(level: LogLevel, text: string): void {
    const queue = this.#queues.get(level) ?? { lines: [], characters: 0, lastEvicted: 0 };
    this.#queues.set(level, queue);
    this.#count += 1;
    queue.lines.push({ number: this.#count, text });
    queue.characters += text.length;
    while (queue.characters > CHARACTERS_PER_LEVEL) {
      const oldest = queue.lines.shift() as Queue["lines"][number];
      queue.characters -= oldest.text.length;
      queue.lastEvicted = oldest.number;
    }
  }

  read({ level, after }: LogQuery): LogPage {
    const [id, count] = after?.split(".") ?? [];
    const seen = id === this.#id ? Number(count) : 0;
    const queues = LOG_LEVELS.slice(LOG_LEVELS.indexOf(level)).flatMap((each) => this.#queues.get(each) ?? []);
    const unseen = queues.flatMap(({ lines }) => lines.filter(({ number }) => number > seen));
    return {
      lines: unseen.sort((a, b) => a.number - b.number).map(({ text }) => JSON.parse(text) as LogLine),
      position: `${this.#id}.${this.#count}`,
      gap: after !== undefined && (id !== this.#id || queues.some(({ lastEvicted }) => lastEvicted > seen)),
    };
  }
}

const byHub = new Map<HubId, RecentLines>();

/** Returns a hub's log buffer. It lives in the isolate, so that a restarted hub can still show why it crashed. */
export function recentLinesOf(hub: HubId): RecentLines {
  const lines = byHub.get(hub) ?? new RecentLines();
  byHub.set(hub, lines);
  return lines;
}
