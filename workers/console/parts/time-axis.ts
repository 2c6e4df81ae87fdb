/** The range and the labels of a chart's time axis. Times are in seconds, as uPlot has them. */

const LEAST_SECONDS = 10;

/** uPlot would extend the axis of a single sample by a thousand days. */
export function timeRange(times: ArrayLike<number>): [number, number] | [null, null] {
  const first = times[0];
  const last = times[times.length - 1];
  return first === undefined || last === undefined ? [null, null] : [Math.min(first, last - LEAST_SECONDS), last];
}

/** Labels the ticks with dates, minutes or seconds, as their distance requires. */
export function timeLabels(seconds: readonly number[]): string[] {
  const apart = (seconds[1] ?? 0) - (seconds[0] ?? 0);
  return seconds.map((at) => {
    const time = new Date(at * 1_000);
    const clock = time.toTimeString().slice(0, at % 60 === 0 && !(apart > 0 && apart < 60) ? 5 : 8);
    return apart >= 86_400 || clock === "00:00"
      ? time.toLocaleDateString("en-GB", { day: "numeric", month: "short" })
      : clock;
  });
}
