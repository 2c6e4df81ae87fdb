/** Structured logging: one JSON object per line, filtered by level and rate-limited per event. */

import type { Log, LogEvent, LogFields, LogLevel } from "../../hub-core/base/telemetry/log-events.ts";
import { NAME_FIELDS } from "../../hub-core/base/telemetry/log-fields.ts";
import { LOG_LEVELS } from "../../hub-core/base/telemetry/log-levels.ts";
import type { RecentLines } from "./recent-lines.ts";
import { mayHaveSecret, redacted, withoutCredentials } from "./redacted.ts";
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
    const standard = { time: new Date(at).toISOString(), level, event, ...context };
    write(level, lineOf(standard, admitted.suppressed > 0 ? { ...fields, suppressed: admitted.suppressed } : fields));
  };
}

function lineOf(standard: LogFields, fields: LogFields): string {
  const collides = (name: string): boolean => Object.hasOwn(standard, name);
  // Every write logs a line, and most lines need no change.
  const plain = Object.keys(fields).some(collides) ? null : JSON.stringify({ ...standard, ...fields });
  if (plain !== null && !mayHaveSecret(plain)) return plain;
  const safe = Object.entries(fields).map(([name, value]) => [
    collides(name) ? `field_${name}` : name,
    NAME_FIELDS.includes(name) ? withoutCredentials(value) : redacted(value),
  ]);
  return JSON.stringify({ ...standard, ...Object.fromEntries(safe) });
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
