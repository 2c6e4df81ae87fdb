import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import { passBallot } from "../../../infra/cli/ballot.ts";
import { decidedStates, PREFIX } from "../../../infra/cli/commands/catalog/regions.ts";
import { SITES_FILE } from "../../../infra/cli/project.ts";
import type { Roster } from "../deploy/join-file.ts";
import { readRoster, writeRoster } from "../deploy/roster.ts";
import { firstSitesText } from "../deploy/sites-text.ts";
import { withTypedServers } from "./parse-server.ts";
import { serversCommand } from "./servers.ts";

vi.mock("../mesh/key-orders.ts", () => ({ missedOrder: async () => null }));
vi.mock("./project-servers.ts", () => ({ targetAmong: async () => ({}) }));
vi.mock("../../../infra/cli/commands/sites/apply.ts", () => ({
  declarationIn: vi.fn(),
  applyDeclaration: async () => ({ changed: false }),
}));
vi.mock("../../../infra/cli/ballot.ts");
vi.mock("../../../infra/cli/output.ts");
vi.mock("../../../infra/cli/commands/catalog/regions.ts");

test("a removed server is admitted again, although only the restored hubs know of its removal", async () => {
  const [before, folder] = [process.cwd(), await mkdtemp(join(tmpdir(), "mpreg-servers-"))];
  process.chdir(folder);
  onTestFinished(async () => {
    process.chdir(before);
    await rm(folder, { recursive: true });
  });
  const servers = withTypedServers([], "London=192.0.2.1");
  const roster: Roster = { secrets: ["1".repeat(64)], first: "london", ports: [3_000], servers };
  await writeRoster(roster);
  await writeFile(SITES_FILE, firstSitesText(["shop.example"], "/", roster));
  vi.mocked(decidedStates).mockResolvedValue(new Map([["paris", "removed"]]));

  await serversCommand(new Command()).parseAsync(["add", "Paris=192.0.2.2", "Oslo=192.0.2.3"], { from: "user" });

  const ballots = vi.mocked(passBallot).mock.calls.map(([, ballot]) => ballot);
  expect(ballots).toEqual([{ key: `${PREFIX}paris`, value: { state: "active" } }]);
  expect((await readRoster()).servers.map(({ name }) => name)).toEqual(["london", "paris", "oslo"]);
});
