export type { Log } from "../../hub-core/base/telemetry/log-events.ts";
export { consoleLog, logLevelOf } from "./log.ts";
export { recentLinesOf } from "./recent-lines.ts";
