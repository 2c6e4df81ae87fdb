import { beforeEach, expect, test, vi } from "vitest";
import { progress } from "../../../infra/cli/output.ts";
import { withTypedServers } from "../commands/parse-server.ts";
import type { Roster } from "../deploy/join-file.ts";
import { bestServer, hasClosedMesh, type Probe } from "../deploy/reach.ts";
import { readRoster } from "../deploy/roster.ts";
import { refuseClosedMesh, targetAmong } from "./project-servers.ts";

vi.mock("../deploy/reach.ts");
vi.mock("../deploy/roster.ts", { spy: true });
vi.mock("../../../infra/cli/output.ts");
beforeEach(() => void vi.clearAllMocks());

const servers = withTypedServers([], "London=192.0.2.1 Paris=192.0.2.2");
const roster: Roster = { secrets: ["1".repeat(64)], first: "london", ports: [3_000], servers };

test("a drain is refused while another server's mesh port is closed, and only warns if all are closed to this machine", async () => {
  vi.mocked(readRoster).mockResolvedValue(roster);
  vi.mocked(hasClosedMesh).mockImplementation(async ({ name }) => name === "paris");
  await expect(refuseClosedMesh("london")).rejects.toThrow(/^paris/);
  await refuseClosedMesh("paris");
  vi.mocked(hasClosedMesh).mockResolvedValue(true);
  await refuseClosedMesh("london");
  expect(progress).toHaveBeenCalledTimes(1);
});

test.each([
  [false, "global: no quorum", 1],
  [true, "global: this hub has no log yet", 1],
  [true, "global: no quorum", 0],
])("a read from a server with synced %s and the state '%s' prints %i warnings", async (synced, details, count) => {
  vi.mocked(bestServer).mockResolvedValue({ health: { synced, checks: { consensus_manager: { details } } } } as Probe);
  await targetAmong(roster, servers, "viewer");
  expect(progress).toHaveBeenCalledTimes(count);
});
