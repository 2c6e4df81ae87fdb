/** Rate limits per caller. */
import { expect, test } from "vitest";
import { signed, startEdge } from "./edge-in-process.ts";

const ABSENT_KEY = "/api/state/absent?consistency=eventual";

test("writes beyond a caller's rate are 429 with a time to try again, and are counted", async () => {
  const edge = await startEdge(undefined, undefined, "{ max_writes_per_second: 1 }");
  // The hub's clock advances 500 ms per request, which refills enough for every second request.
  const answers: Response[] = [];
  for (let i = 0; i < 30; i++) answers.push(await edge.send(ABSENT_KEY, { method: "DELETE", role: "operator" }));
  const refused = answers.filter(({ status }) => status === 429);
  expect(answers.slice(0, 10).map(({ status }) => status)).toEqual(Array(10).fill(404));
  expect(refused.length).toBeGreaterThan(2);

  // Tokens without a subject do not share one limit.
  for (let i = 0; i < 10; i++) {
    const headers = { authorization: `Bearer ${await signed({ roles: ["operator"], jti: "another" })}` };
    expect((await edge.send(ABSENT_KEY, { method: "DELETE", headers })).status).toBe(404);
  }

  const [first] = refused;
  expect(first?.headers.get("content-type")).toBe("application/problem+json");
  expect(Number(first?.headers.get("retry-after"))).toBeGreaterThanOrEqual(1);
  expect(await first?.json()).toMatchObject({ status: 429, code: "rate_limited", limit: 1 });

  const metrics = await (await edge.send("/metrics", { role: "viewer" })).text();
  expect(metrics).toMatch(new RegExp(`^federation_requests_limited_total\\{.*\\} ${refused.length}$`, "m"));
  expect(metrics).toMatch(/^federation_limit_max\{.*limit="max_writes_per_second"\} 1$/m);
});
