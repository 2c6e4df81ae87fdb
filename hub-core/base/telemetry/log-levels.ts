/** Apart from the events, whose descriptions would otherwise be part of the site Worker. */
export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
