export { HubTimers } from "./hub-timers.ts";
export { type After, ownTimer, SharedTimer } from "./shared-timer.ts";
