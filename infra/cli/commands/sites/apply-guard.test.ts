import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();

const NO_FINDINGS = { unserved: [], failing: [], pending: [], revived: [], dropped_hosts: [] };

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
  const answer = { namespace: "shop", changed: true, ...NO_FINDINGS, versions };
  edge.says = ({ url }) => [200, { ...answer, changes: setting(url.includes("rollback") ? "1s" : value) }];
  const { messages } = await runGuarded(edge, "apply", file, "--state-dir", folder, ...flags);
  const writes = edge.asked.filter(({ method, text }) => method === "POST" && !text.includes('"dry_run":true'));
  expect(writes).toHaveLength(isApplied ? 1 : 0);
  if (!isApplied) expect(messages).toContain("ada has rolled back timeout of the service web");
});

test.each([
  [[], undefined],
  [
    ["--yes", "--allow", "standby"],
    ["early", "standby"],
  ],
])("a registered cluster gets a new secret header only with consent: %j", async (flags, allow) => {
  const recipients = [{ cluster_id: "early", services: ["web"], endpoints: ["https://early.example"] }];
  const answer = { namespace: "default", changed: true, changes: [], ...NO_FINDINGS };
  edge.says = () => [200, { ...answer, recipients }];
  const { messages } = await runGuarded(edge, "rollback", "--json", ...flags);
  expect(messages).toContain("early at https://early.example would get the request_headers of web");
  const changes = edge.asked.filter(({ method, text }) => method === "POST" && !text.includes('"dry_run":true'));
  expect(changes.map(({ body }) => body)).toMatchObject(allow ? [{ allow }] : []);
});
