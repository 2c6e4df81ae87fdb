import { expect, test } from "vitest";
import type { DeclarationChange } from "../../../../hub-core/apply/answers.ts";
import { changeLines } from "./changes-text.ts";

function change(name: string, field: string, to = "2"): DeclarationChange {
  return { action: "change", kind: "cluster", name, fields: [{ field, from: "1", to }] };
}

function added(name: string, url: string): DeclarationChange {
  return { action: "add", kind: "cluster", name, fields: [{ field: "endpoints", from: null, to: url }] };
}

const FLEET = Array.from({ length: 500 }, (_, i) =>
  added(`web-${i}`, `http://10.0.${Math.floor(i / 250)}.${1 + (i % 250)}:8080`),
);

test("many alike changes are counted with their value, and the few others among them are printed", () => {
  const changes: DeclarationChange[] = [
    ...Array.from({ length: 500 }, (_, i) => change(`c${i}`, "version")),
    change("late", "version", "3"),
    change("odd", "priority"),
    { action: "remove", kind: "cluster", name: "old", fields: [] },
  ];
  expect(changeLines(changes)).toEqual([
    ...["c0", "c1", "c2"].flatMap((name) => [`~ cluster ${name}`, "    version: 1 → 2"]),
    "~ 497 more clusters, which --all lists",
    "    version: 1 → 2",
    "~ cluster late",
    "    version: 1 → 3",
    "~ cluster odd",
    "    priority: 1 → 2",
    "- cluster old",
  ]);
  expect(changeLines(changes, true).filter((line) => !line.startsWith(" "))).toHaveLength(503);
});

test("a summary shows numbered names and addresses as ranges", () => {
  expect(changeLines(FLEET).slice(6)).toEqual([
    "+ 497 more clusters, which --all lists",
    "    name: web-{0–499}",
    "    endpoints: http://10.0.0.{1–250}:8080 (247 of them)",
    "    endpoints: http://10.0.1.{1–250}:8080 (250 of them)",
  ]);
});

test.each([
  ["web-400", "http://10.0.1.151:8081"],
  ["web-400", "http://10.9.1.151:8080"],
  ["web-400", "https://10.0.1.151:8080"],
  ["web-400", "http://staging.example"],
  ["wbe-400", "http://10.0.1.151:8080"],
])("%s at %s is printed among 499 clusters that follow a pattern", (name, url) => {
  expect(changeLines(FLEET.with(400, added(name, url))).slice(-2)).toEqual([
    `+ cluster ${name}`,
    `    endpoints: ${url}`,
  ]);
});

test("a wrong value that many changes share is in the summary", () => {
  const changes = FLEET.map((each, i) => (i % 10 === 9 ? added(each.name, "http://staging.example") : each));
  expect(changeLines(changes)).toContain("    endpoints: http://staging.example (50 of them)");
});

test("changes without a common pattern are all printed", () => {
  const changes = [..."abcdefghijklmnopqrstuvwxyz"].map((letter, i) => added(`web-${i}`, `http://${letter}.example`));
  expect(changeLines(changes)).toEqual(changeLines(changes, true));
});
