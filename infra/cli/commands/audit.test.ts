import { expect, test } from "vitest";
import { auditTable } from "./audit.ts";
import { testEdge } from "./edge.test-helper.ts";

const edge = testEdge();

test("--since that could mean two times is refused before anything is asked", async () => {
  for (const since of ["5", "12/11/2026"]) {
    const { error } = await edge.run("audit", "--since", since);
    expect(error).toMatchObject({ exitCode: 2, message: expect.stringContaining(`--since ${since}`) });
  }
  expect(edge.asked).toEqual([]);
  edge.says = () => [200, { entries: [], next_cursor: null }];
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
