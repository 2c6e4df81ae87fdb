import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();

const setting = (to: string) => [
  { action: "change", kind: "service", name: "web", fields: [{ field: "timeout", from: "30s", to }] },
];

test.each([
  ["brings back what was rolled back", 1, "1s", [], false],
  ["does so with --yes", 1, "1s", ["--yes"], true],
  ["does so with --overwrite", 1, "1s", ["--overwrite"], true],
  ["has a corrected value", 1, "10s", [], true],
  ["follows no rollback", null, "1s", [], true],
])("a pipeline's apply that %s", async (_, restores, value, flags, isApplied) => {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-apply-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "sites.yaml");
  await writeFile(file, "namespace: shop\nservices: []\n");
  const versions = [{ version: 3, applied_by: "ada", restores }, { version: 2 }];
  const answer = { namespace: "shop", changed: true, unserved: [], failing: [], pending: [], versions };
  edge.says = ({ url }) => [200, { ...answer, changes: setting(url.includes("rollback") ? "1s" : value) }];
  const { messages } = await runGuarded(edge, "apply", file, "--state-dir", folder, ...flags);
  const writes = edge.asked.filter(({ method, text }) => method === "POST" && !text.includes('"dry_run":true'));
  expect(writes).toHaveLength(isApplied ? 1 : 0);
  if (!isApplied) expect(messages).toContain("ada has rolled back timeout of the service web");
});

const cluster = (cluster_id: string, name: string, declared = false): object => ({
  cluster_id,
  declared,
  services: [{ name }],
  endpoints: [{ url: `https://${cluster_id}.example` }],
});
const HARMLESS = [cluster("in-file", "web", true), cluster("other", "api")];

test.each([
  ["a new header, with a registered cluster", null, [cluster("early", "web")], true],
  ["a new header, without a registered cluster", null, [], false],
  ["a new value", "(secret)", [cluster("early", "web")], false],
])("a change of request_headers asks before a registered cluster gets a secret: %s", async (_, from, last, asks) => {
  const fields = [{ field: "request_headers.x-key", from, to: "(secret)" }];
  const changes = [{ action: "change", kind: "service", name: "web", fields }];
  edge.says = ({ url }) => {
    if (url.includes("cursor=other")) return [200, { clusters: last, next_cursor: null }];
    if (url.startsWith("/api/clusters")) return [200, { clusters: HARMLESS, next_cursor: "other" }];
    return [200, { namespace: "default", version: 2, changed: true, changes, failing: [], unserved: [], pending: [] }];
  };
  const result = JSON.stringify(await runGuarded(edge, "rollback", "--json"));
  expect(result.includes("early at https://early.example would get the request_headers of web")).toBe(asks);
  const dryRunAndChange = edge.asked.filter(({ url }) => url.startsWith("/api/sites/rollback"));
  expect(dryRunAndChange).toHaveLength(asks ? 1 : 2);
});
