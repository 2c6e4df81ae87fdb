/** Whether a hub in this state has stopped, by a failure or by a shutdown. */
export function isGone(state: string | undefined): boolean {
  return state === "failed" || state === "left";
}
