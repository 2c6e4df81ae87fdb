import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { auditTable } from "./audit.ts";

const edge = testEdge();

test("--since that could mean two times is refused before anything is asked", async () => {
  for (const since of ["5", "12/11/2026"]) {
    const { error } = await edge.run("audit", "--since", since);
    expect(error).toMatchObject({ exitCode: 2, message: expect.stringContaining(`--since ${since}`) });
  }
  expect(edge.asked).toEqual([]);
  edge.says = () => [200, { entries: [], next_cursor: null, reach: { gaps: [] } }];
  await edge.run("audit", "--since", "2026-05-01T10:00:00+02:00");
  expect(edge.asked[0]?.url).toContain("since=2026-05-01T08%3A00%3A00.000Z");
});

test("the table fits a narrow terminal, and shows how often", () => {
  const entry = {
    audit_id: "hub/1",
    at: "2026-05-01T10:00:00.000Z",
    last_at: "2026-05-01T10:00:30.000Z",
    hub_id: "local-hub-nyc-01",
    subject: "ada",
    role: "operator",
    action: "state.put",
    target: "global:config/rate",
    administrative: false,
    reason: null,
    count: 12,
    unsettled: 1,
    request_id: null,
    token_id: null,
  } as const;
  const wide = auditTable([entry], 140).split("\n");
  expect(wide[1]).toContain("12× 1 unsettled");
  expect(
    auditTable([entry], 60)
      .split("\n")
      .every((line) => line.length <= 60),
  ).toBe(true);
});

test("an empty answer says how far back it reaches, and which hubs' changes may be missing", async () => {
  const early = "2026-05-01T10:00:00.000Z";
  const late = "2026-05-02T10:00:00.000Z";
  const gaps = [
    { hub_id: "a", reason: "full", action: "state.delete", before: early },
    { hub_id: "b", reason: "unreachable", action: null, before: null },
    { hub_id: "c", reason: "unreachable", action: null, before: null },
  ];
  const reach = { administrative_since: early, ordinary_since: late, gaps };
  edge.says = () => [200, { entries: [], next_cursor: null, reach }];
  expect((await edge.run("audit")).out.replaceAll(/\s+/g, " ").trim()).toBe(
    [
      "no changes are recorded",
      `Administrative changes are complete since ${early}, and ordinary writes since ${late}.`,
      `At a, state.delete before ${early} may be missing, because the archive was full.`,
      "At b, c, the latest changes may be missing, because the hub is down or cannot be reached.",
    ].join(" "),
  );
  expect(JSON.parse((await edge.run("audit", "--json", "--administrative")).out).reach).toEqual(reach);
  expect(edge.asked.at(-1)?.url).toContain("administrative=true");
});
