import { expect, test, vi } from "vitest";
import { testEdge } from "./edge.test-helper.ts";

const edge = testEdge();

const CLUSTER = { cluster_id: "web-1", state: "passing", services: [{ name: "web" }] };
const OTHERS = {
  replacements: [{ filter: "", clusters: [{ cluster_id: "web-2" }] }],
};
const latency = { mean: null, p95: null };
const UNSAFE = {
  ...{ moves: [], filled: [], loads: [], unserved: { before: 0, after: 0 } },
  latency_ms: { before: latency, after: latency },
  warnings: [{ code: "no_cluster_left", message: "web: no healthy cluster would be left" }],
};

async function drain(preview: readonly [number, unknown], ...flags: readonly string[]) {
  const written = vi.spyOn(process.stderr, "write").mockClear().mockReturnValue(true);
  edge.asked.length = 0;
  edge.says = ({ url }) => (url === "/api/simulate" ? preview : [200, url.includes("?") ? OTHERS : CLUSTER]);
  const { out, error } = await edge.run("clusters", "drain", "web-1", "--json", ...flags);
  const posts = edge.asked.filter(({ method }) => method === "POST").map(({ url }) => url);
  return {
    json: out && JSON.parse(out),
    stderr: written.mock.calls.flat().join(""),
    posts,
    error,
    code: process.exitCode,
  };
}

const UNKNOWN = expect.stringMatching(/^warning: the effect of this change could not be looked up \(\d+/);

test.each([
  ["an unsafe drain", [200, UNSAFE], "warning: web: no healthy cluster would be left\n"],
  ["a drain whose preview fails", [500, {}], UNKNOWN],
  ["a drain of a cluster that the preview does not know", [422, { code: "id_unknown" }], UNKNOWN],
] as const)("%s needs --yes, and then adds only a line on standard error", async (_, preview, stderr) => {
  expect(await drain(preview)).toMatchObject({ stderr, posts: ["/api/simulate"], error: { exitCode: 1 } });
  const posts = ["/api/simulate", "/api/clusters/web-1/drain"];
  expect(await drain(preview, "--yes")).toEqual({ json: CLUSTER, stderr, posts, error: null, code: undefined });
});

test("a promotion of a mistyped cluster prints only the refusal", async () => {
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  edge.says = ({ url }) =>
    url === "/api/simulate" ? [422, { code: "id_unknown" }] : [404, { code: "cluster_unknown", detail: "No web-3." }];
  const { error } = await edge.run("services", "promote", "web", "web-3");
  expect([String(error), written.mock.calls]).toEqual([expect.stringContaining("No web-3."), []]);
});

test("a promotion that loses a service is refused, but an overload is only reported", async () => {
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  for (const code of ["still_active", "overloaded"]) {
    const active = { service: "web", cluster_id: "web-2", change: null };
    edge.says = ({ url }) => [200, url === "/api/simulate" ? { warnings: [{ code, message: code }] } : active];
    const { error } = await edge.run("services", "promote", "web", "web-2");
    expect(error?.body).toEqual(code === "overloaded" ? undefined : expect.objectContaining({ losses: [code] }));
  }
  expect(edge.asked.filter(({ url }) => url.endsWith("/promote"))).toHaveLength(1);
});

test("a dry run only simulates", async () => {
  const json = { dry_run: true, ...UNSAFE };
  expect(await drain([200, UNSAFE], "--dry-run")).toMatchObject({ json, stderr: "", posts: ["/api/simulate"] });
});
