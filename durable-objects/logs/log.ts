/** Structured logging: one JSON object per line, filtered by level and rate-limited per event. */
import {
  LOG_LEVELS,
  type Log,
  type LogEvent,
  type LogFields,
  type LogLevel,
} from "../../hub-core/common/log-events.ts";
import type { RecentLines } from "./recent-lines.ts";
import { redacted } from "./redacted.ts";
import { Throttle } from "./throttle.ts";

/** Fields included in every log line. */
export interface LogContext extends LogFields {
  /** A hub's id; an edge is `edge/<region>`. */
  readonly node_id: string;
  readonly region: string;
  readonly hub_tier: string;
}

/** Audit events are never filtered or throttled. The API's rate limits bound their volume. */
const NEVER_LEFT_OUT: LogEvent = "change_made";

interface Sink {
  write(level: LogLevel, line: string): void;
  now(): number;
  readonly throttle: Throttle;
}

/** A field whose name collides with a standard field is logged as `field_<name>`. */
export function jsonLog(minimum: LogLevel, context: LogContext, { write, now, throttle }: Sink): Log {
  return (level, event, fields = {}) => {
    const isKept = event === NEVER_LEFT_OUT;
    if (!isKept && LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(minimum)) return;
    const at = now();
    const admitted = isKept ? { suppressed: 0 } : throttle.admit(`${context.node_id} ${event}`, at);
    if (!admitted) return;
    const line: Record<string, unknown> = { time: new Date(at).toISOString(), level, event, ...context };
    for (const [name, value] of Object.entries(fields))
      line[Object.hasOwn(line, name) ? `field_${name}` : name] = redacted(value);
    if (admitted.suppressed > 0) line.suppressed = admitted.suppressed;
    write(level, JSON.stringify(line));
  };
}

const CONSOLE: Sink = {
  write: (level, line) => console[level](line),
  now: () => Date.now(),
  throttle: new Throttle(),
};

export function consoleLog(minimum: LogLevel, context: LogContext, recent?: RecentLines): Log {
  if (!recent) return jsonLog(minimum, context, CONSOLE);
  const write: Sink["write"] = (level, line) => {
    CONSOLE.write(level, line);
    recent.add(level, line);
  };
  return jsonLog(minimum, context, { ...CONSOLE, write });
}

/** `MPREG_LOG_LEVEL` (case-insensitive) overrides the federation file. An invalid value is ignored. */
export function logLevelOf(variable: string | undefined, configured: LogLevel = "info"): LogLevel {
  return LOG_LEVELS.find((level) => level === variable?.trim().toLowerCase()) ?? configured;
}
