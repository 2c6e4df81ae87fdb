import { expect, test } from "vitest";
import type { LogLevel, LogPage } from "../../hub-core/base/telemetry/log-events.ts";
import { CHARACTERS_PER_LEVEL, RecentLines } from "./recent-lines.ts";

function logged(recent: RecentLines, ...levels: LogLevel[]): RecentLines {
  for (const level of levels) recent.add(level, JSON.stringify({ level }).padEnd(CHARACTERS_PER_LEVEL / 2));
  return recent;
}

const levelsOf = ({ lines }: LogPage): string[] => lines.map(({ level }) => level);

test("a reader receives each line once, in order, from the level that it asks for", () => {
  const recent = logged(new RecentLines(), "error", "debug", "info");
  const first = recent.read({ level: "info" });
  expect(levelsOf(first)).toEqual(["error", "info"]);
  const next = logged(recent, "warn", "info", "info").read({ level: "info", after: first.position });
  expect([levelsOf(next), next.gap]).toEqual([["warn", "info", "info"], false]);
});

test("a burst evicts only lines of its own level, and readers of that level see a gap", () => {
  const recent = new RecentLines();
  const { position: after } = recent.read({ level: "info" });
  const page = logged(recent, "error", "info", "info", "info").read({ level: "info", after });
  expect([levelsOf(page), page.gap]).toEqual([["error", "info", "info"], true]);
  expect(recent.read({ level: "warn", after }).gap).toBe(false);
});

test("a position from before a restart hides no line", () => {
  const { position: after } = logged(new RecentLines(), "info", "info").read({ level: "info" });
  const page = logged(new RecentLines(), "warn").read({ level: "info", after });
  expect([levelsOf(page), page.gap]).toEqual([["warn"], true]);
});
