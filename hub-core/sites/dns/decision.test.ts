import { expect, test } from "vitest";
import { type DnsCandidate, decide } from "./decision.ts";

const STATES = { "+": "passing", "-": "failing", "~": "recovering" } as const;
const A = "192.0.2.1";
const B = "192.0.2.2";
const A6 = "2001:db8::1";
const B6 = "2001:db8::2";
const STANDBY = { priority: 1 };

/** `seen` has one sign for each observer. The last character of a value names its server. */
function at(value: string, seen: string, more: Partial<DnsCandidate> = {}): DnsCandidate {
  const findings = [...seen].map((sign, i) => ({ state: STATES[sign as "+"], detail: "", from: `region-${i}` }));
  return { value, server: value.slice(-1), priority: 0, drain: null, findings, ...more };
}

function wanted(published: readonly string[], ...candidates: DnsCandidate[]): readonly string[] {
  return decide({ candidates, published, fallback: null, needed: 2, rival: null }).wanted;
}

test("DNS-1: the last records stay unless another address works", () => {
  expect(wanted([A], at(A, "--"), at(B, "--"))).toEqual([A]);
  expect(wanted([A], at(A, "++", { drain: "is drained" }))).toEqual([A]);
  expect(wanted(["old.example"], at(A, ""))).toEqual(["old.example"]);
  expect(wanted([A], at(A, "--"), at(B, "~~"))).toEqual([B]);
  expect(wanted([B], at(A, "~~"), at(B, "++", STANDBY))).toEqual([B]);
});

test("DNS-2: one region can neither remove an address nor add one", () => {
  for (const seen of ["-", "-+", "-++", "-~~"]) expect(wanted([A, B], at(A, seen), at(B, "++"))).toEqual([A, B]);
  for (const seen of ["+", "+-", "+~~"]) expect(wanted([B], at(A, seen), at(B, "++"))).toEqual([B]);
  expect(wanted([A, B], at(A, "--+"), at(B, "++"))).toEqual([B]);
});

test("DNS-5: a silent rival is removed only in favour of an address that works", () => {
  const beside = (seen: string): readonly string[] =>
    decide({
      candidates: [at(A, seen), at(B, "-")],
      published: [A, B],
      fallback: "c.example",
      needed: 1,
      rival: "silent",
    }).wanted;
  expect([beside("+"), beside("-")]).toEqual([[A], [A, B]]);
});

test("DNS-3: a failure of one family leaves the other alone", () => {
  expect(wanted([A, B, A6, B6], at(A, "++"), at(B, "++"), at(A6, "--"), at(B6, "++"))).toEqual([A, B, B6]);
  expect(wanted([A, A6], at(A, "++"), at(A6, "--"))).toEqual([A, A6]);
  expect(wanted([A, A6], at(A, "--"), at(A6, "++"))).toEqual([A, A6]);
  expect(wanted([A, A6], at(A, "--"), at(A6, "++"), at(B, "++", STANDBY))).toEqual([B, A6]);
});

test("DNS-3: IPv6 leads neither to a dead server nor to an idle standby", () => {
  for (const seen of ["--", ""]) expect(wanted([A, A6], at(A, "--"), at(A6, seen), at(B, "++", STANDBY))).toEqual([B]);
  expect(wanted([A], at(A, "++"), at(B, "++", STANDBY), at(B6, "++", STANDBY))).toEqual([A]);
});

test("DNS-3: a name stands alone, and stays while it works", () => {
  expect(wanted(["b.example"], at("a.example", "++"), at("b.example", "++"))).toEqual(["b.example"]);
  expect(wanted([A], at(A, "--"), at("b.example", "++"))).toEqual(["b.example"]);
  expect(wanted(["b.example"], at(A, "++"), at("b.example", "++"))).toEqual([A]);
});

test("ROUTE-9: a working address in a window is published only if no other works", () => {
  const inWindow = { drain: "has a maintenance window", isLastResort: true };
  expect(wanted([A], at(A, "++", inWindow), at(B, "++", STANDBY))).toEqual([B]);
  expect(wanted([B], at(A, "++", inWindow), at(B, "--"))).toEqual([A]);
  expect(wanted([B], at(A, "--", inWindow), at(B, "--"))).toEqual([B]);
  expect(wanted([B], at(A, "++", { ...inWindow, isLastResort: false }), at(B, "--"))).toEqual([B]);
});
