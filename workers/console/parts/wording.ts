/** Counts, lists and times inside sentences. */
const MOST_NAMED = 3;

/** `1 hub`, `2 hubs`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

/** `a, b, c and 4 more`, without duplicates. `total` is their number if `names` has only the first ones. */
export function listed(names: readonly string[], total?: number): string {
  const distinct = [...new Set(names)];
  const more = (total ?? distinct.length) - Math.min(distinct.length, MOST_NAMED);
  return distinct.slice(0, MOST_NAMED).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Local time with its zone, because screenshots are shared across time zones. Adds the date unless it is today. */
export function clockTime(at: number): string {
  const time = new Date(at);
  const isToday = time.toDateString() === new Date().toDateString();
  return time.toLocaleString("en-GB", { timeStyle: "long", ...(!isToday && { dateStyle: "medium" }) });
}

/** Replaces the ISO times in a text that the command line shares. */
export function withClockTimes(text: string): string {
  return text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => clockTime(Date.parse(time)));
}
