import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { checksumOf } from "./backup/documents.ts";
import { testEdge } from "./commands/edge.test-helper.ts";
import { programFor } from "./program.ts";

const edge = testEdge();
const home = process.cwd();
let folder: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "mpreg-overwritten-"));
  process.chdir(folder);
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  await writeFile("notes.txt", "my notes");
});
afterEach(async () => {
  vi.unstubAllEnvs();
  process.chdir(home);
  await rm(folder, { recursive: true });
});

const refusal = (loss: string) => ({ body: { losses: [expect.stringContaining(loss)] } });

test("backup guards an unrelated file, and replaces an earlier backup without a question", async () => {
  const at = "2026-05-01T10:00:00.000Z";
  const groups = [{ group: "global", revision: 1, taken_at: at, keys: [], leased_keys: 0 }];
  const about = { format: "mpreg-backup", version: 1, federation: "f", federation_groups: ["global"], created_at: at };
  const empty = { cursor: null, next_cursor: null, entries: [], left_out: 0, failed_hubs: [] };
  edge.says = ({ url, text }) => {
    if (url !== "/admin/backup") return [404, { status: 404, code: "not_found" }];
    const asked = JSON.parse(text);
    const taken = asked.groups.length > 0 ? groups : [];
    const pages = asked.sections.map((name: string) => [name, { ...empty, checksum: checksumOf([null, null, []]) }]);
    return [200, { ...about, groups: taken, checksum: checksumOf(taken), ...Object.fromEntries(pages) }];
  };
  await writeFile("key", "1".repeat(64));
  expect((await edge.run("backup", "notes.txt", "--plain")).error).toMatchObject(refusal("notes.txt is not a backup"));
  expect(await readFile("notes.txt", "utf8")).toBe("my notes");
  for (const flags of [["--plain", "--yes"], ["--key-file", "key"], ["--plain"]])
    expect((await edge.run("backup", "notes.txt", ...flags)).error).toBeNull();
});

test("verify guards an unrelated file, and replaces an earlier report without a question", async () => {
  edge.says = () => [403, { status: 403, code: "forbidden" }];
  const verify = async (file: string) => (await edge.run("verify", "--report", file)).error;
  expect(await verify("notes.txt")).toMatchObject(refusal("notes.txt is not a report"));
  expect(edge.asked).toEqual([]);
  await writeFile("report.json", JSON.stringify({ federation: "f", edges: [], started_at: "" }, null, 2));
  for (const file of ["report.json", "/dev/null"]) expect(await verify(file)).not.toHaveProperty("body.losses");
});

test.each(["plan --write", "init --worker"])("%s guards the region that the Worker is bound to", async (line) => {
  vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const run = async (typed: string): Promise<unknown> =>
    (await programFor(typed.split(" "))).parseAsync(typed.split(" "), { from: "user" });
  const rename = async (file: string, from: string, to: string): Promise<void> =>
    writeFile(file, (await readFile(file, "utf8")).replaceAll(from, to));
  await run("init --worker --namespace shop");
  await rename("mpreg-federation.yaml", "eu-west", "eu-dublin");
  await run(line);
  await rename("mpreg-federation.yaml", "us-east", "us-virginia");
  await expect(run(line)).rejects.toMatchObject(refusal("wrangler.jsonc binds mpreg-us-east"));
  expect(await readFile("wrangler.mpreg.toml", "utf8")).toContain("[env.us-east]");
  await rename("wrangler.jsonc", "us-east", "us-virginia");
  await run(line);
  expect(await readFile("wrangler.mpreg.toml", "utf8")).toContain("[env.us-virginia]");
});

test("plan --write guards the files of another federation", async () => {
  const printed = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const write = async (name: string): Promise<unknown> => {
    const text = `federation: { name: ${name}, workers_subdomain: acme }
regions: [{ id: ${name}, coordinates: { latitude: 0, longitude: 0 } }]
hubs:
  - { id: global-hub, region: ${name}, hub_tier: global }
  - { id: regional-hub, region: ${name}, hub_tier: regional, parent_hub: global-hub }`;
    await writeFile(`${name}.yaml`, text);
    const args = ["plan", `${name}.yaml`, "--write"];
    return (await programFor(args)).parseAsync(args, { from: "user" });
  };
  await write("shop");
  expect(printed.mock.calls.join()).toMatch(/^KV reads {2}/m);
  await write("shop");
  await expect(write("blog")).rejects.toMatchObject(refusal("belong to the federation shop"));
  expect(await readFile("wrangler.toml", "utf8")).toContain("[env.shop]");
});
