/** The log of a node: the hub's lines and the supervisor's own, in one stream and one format. */
import { LOG_LEVELS, type LogLevel } from "../../../hub-core/base/telemetry/log-events.ts";
import type { HubIdentity } from "../../../hub-core/base/types.ts";

export const LOG_FORMATS = ["text", "json"] as const;
export type LogFormat = (typeof LOG_FORMATS)[number];

/** The fields that docs/operation/MONITORING.md lists, and those of the event. */
export interface LogLine {
  readonly time: string;
  readonly level: LogLevel;
  readonly event: string;
  readonly message?: string;
  readonly [field: string]: unknown;
}

type Topic = "config" | "discovery" | "tls" | "storage" | "shutdown" | "runtime" | "sites";

export type TopicLog = (level: LogLevel, message: string) => void;

/** Harmless workerd output: native stack addresses, and a startup message caused by our V8 flags. */
const HARMLESS = /^stack: |bootstrap compile cache/;
const RUNTIME_LINES_PER_MINUTE = 100;

export class NodeLog {
  readonly #hub: HubIdentity;
  readonly #minimum: LogLevel;
  readonly #write: (line: LogLine) => void;
  #recent = { minute: 0, texts: new Set<string>() };

  constructor(hub: HubIdentity, minimum: LogLevel, write: (line: LogLine) => void) {
    this.#hub = hub;
    this.#minimum = minimum;
    this.#write = write;
  }

  about(topic: Topic): TopicLog {
    return (level, message) => {
      if (LOG_LEVELS.indexOf(level) >= LOG_LEVELS.indexOf(this.#minimum)) this.#own(level, "log", { topic, message });
    };
  }

  /** Written at every log level, because scripts wait for these events. */
  milestone(event: "ready" | "stopped", message: string, fields: object): void {
    this.#own("info", event, { message, ...fields });
  }

  /** The hub writes JSON and has applied the log level. Anything else is from workerd itself. */
  fromRuntime(text: string): void {
    const line = parsedLine(text);
    if (line) this.#write(line);
    else if (text.trim() !== "" && this.#isNew(text))
      this.about("runtime")(HARMLESS.test(text) ? "debug" : "warn", text);
  }

  /** Deduplicates and rate-limits workerd's lines, because any client can trigger one with a failed handshake. */
  #isNew(text: string): boolean {
    const minute = Math.floor(Date.now() / 60_000);
    if (minute !== this.#recent.minute) this.#recent = { minute, texts: new Set() };
    const { texts } = this.#recent;
    if (texts.has(text) || texts.size >= RUNTIME_LINES_PER_MINUTE) return false;
    texts.add(text);
    return true;
  }

  #own(level: LogLevel, event: string, fields: object): void {
    const { hubId: node_id, region, tier: hub_tier } = this.#hub;
    this.#write({ time: new Date().toISOString(), level, event, node_id, region, hub_tier, ...fields });
  }
}

function parsedLine(text: string): LogLine | null {
  try {
    const line = JSON.parse(text) as LogLine | null;
    return line && LOG_LEVELS.includes(line.level) ? line : null;
  } catch {
    return null;
  }
}

/** Formats a line like `2026-01-02T03:04:05.678Z INFO  hub-1 member_changed hub_id=hub-2 to=alive`. */
export function readableLine(line: LogLine): string {
  const { time, level, event, node_id, region: _region, hub_tier: _tier, topic, message, ...fields } = line;
  const head = `${time} ${level.toUpperCase().padEnd(5)} ${node_id}`;
  if (message !== undefined) return `${head} ${topic ?? event}: ${message}`;
  const pairs = Object.entries(fields).map(
    ([name, value]) => `${name}=${/^[^\s"=]+$/.test(String(value)) ? value : JSON.stringify(value)}`,
  );
  return [head, event, ...pairs].join(" ");
}
