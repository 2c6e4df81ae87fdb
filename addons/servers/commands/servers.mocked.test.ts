import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import { parse } from "yaml";
import { passBallot } from "../../../infra/cli/ballot.ts";
import { decidedStates, PREFIX } from "../../../infra/cli/commands/catalog/regions.ts";
import { guardChange } from "../../../infra/cli/commands/preview.ts";
import { SITES_FILE } from "../../../infra/cli/project.ts";
import { targetAmong } from "../cli/project-servers.ts";
import type { Roster } from "../deploy/join-file.ts";
import { readRoster, writeRoster } from "../deploy/roster.ts";
import { firstSitesText } from "../deploy/sites-text.ts";
import { withTypedServers } from "./parse-server.ts";
import { rotateKeyCommand } from "./rotate-key.ts";
import { serversCommand } from "./servers.ts";

vi.mock("../mesh/key-orders.ts", () => ({ missedOrder: async () => null }));
vi.mock("../cli/project-servers.ts", () => ({ targetAmong: vi.fn(async () => ({})) }));
vi.mock("../../../infra/cli/commands/sites/apply.ts", () => ({
  declarationIn: async (_file: string, text = "{}") => parse(text),
  applyDeclaration: async () => ({ changed: false }),
}));
vi.mock("../../../infra/cli/ballot.ts");
vi.mock("../../../infra/cli/commands/preview.ts");
vi.mock("./server-steps.ts", async (original) => ({ ...(await original<object>()), refuseWithoutQuorum: vi.fn() }));
vi.mock("../deploy/reach.ts", () => ({ trustServers: vi.fn(), probe: async () => ({ health: {} }) }));
vi.mock("../../../infra/base/api.ts", async (original) => ({
  ...(await original<object>()),
  call: async () => ({ ok: false }),
  callOk: async () => ({
    hubs: [],
    entries: [],
    clusters: [{ cluster_id: "web-agent", ttl_ms: 30_000 }, { cluster_id: "web-checked" }],
  }),
}));
vi.mock("../../../infra/cli/output.ts");
vi.mock("../../../infra/cli/commands/catalog/regions.ts");

async function inFolderOf(typed: string): Promise<void> {
  const before = process.cwd();
  const folder = await mkdtemp(join(tmpdir(), "mpreg-servers-"));
  process.chdir(folder);
  onTestFinished(async () => {
    process.chdir(before);
    await rm(folder, { recursive: true });
  });
  const servers = withTypedServers([], typed);
  const roster: Roster = { secrets: ["1".repeat(64)], first: "london", ports: [3_000], servers };
  await writeRoster(roster);
  await writeFile(SITES_FILE, firstSitesText(["shop.example"], "/", roster));
}

const servers = (...args: string[]): Promise<unknown> =>
  serversCommand(new Command()).parseAsync(args, { from: "user" });

test("a removed server is admitted again, although only the restored hubs know of its removal", async () => {
  await inFolderOf("London=192.0.2.1");
  vi.mocked(decidedStates).mockResolvedValue(new Map([["paris", "removed"]]));

  await servers("add", "Paris=192.0.2.2", "Oslo=192.0.2.3");

  const ballots = vi.mocked(passBallot).mock.calls.map(([, ballot]) => ballot);
  expect(ballots).toEqual([{ key: `${PREFIX}paris`, value: { state: "active" } }]);
  expect((await readRoster()).servers.map(({ name }) => name)).toEqual(["london", "paris", "oslo"]);
});

test("servers remove and replace guard the clusters on the server before they change anything", async () => {
  await inFolderOf("London=192.0.2.1 Paris=192.0.2.2");
  const before = await readRoster();
  vi.mocked(guardChange).mockImplementation((_target, change) => Promise.reject(change));
  for (const verb of ["remove", "replace"])
    await expect(servers(verb, "paris")).rejects.toEqual({ drain: [expect.stringContaining("paris")] });
  expect(await readRoster()).toEqual(before);
});

test("servers ports guards the ports that it does not name, and rotate-key the heartbeats", async () => {
  await inFolderOf("London=192.0.2.1");
  await servers("ports", "3000", "4000");
  await expect(servers("ports", "3000")).rejects.toHaveProperty("body.losses", [expect.stringContaining("port 4000")]);
  await expect(rotateKeyCommand(new Command()).parseAsync([], { from: "user" })).rejects.toHaveProperty("body.losses", [
    expect.stringContaining("the heartbeats of web-agent would"),
  ]);
  expect(await readRoster()).toMatchObject({ ports: [3_000, 4_000], secrets: ["1".repeat(64)] });
});

test("servers remove --files-only keeps the server's key while no server answers", async () => {
  await inFolderOf("London=192.0.2.1 Paris=192.0.2.2");
  const before = await readRoster();
  vi.mocked(targetAmong).mockRejectedValueOnce(new Error("no server answers"));
  await expect(servers("remove", "paris", "--files-only")).rejects.toHaveProperty("body.losses", [
    expect.stringContaining("paris may have a vote"),
  ]);
  expect(await readRoster()).toEqual(before);
});
