import { expect, test, vi } from "vitest";
import { callOk, type Target } from "../../../infra/base/api.ts";
import { progress } from "../../../infra/cli/output.ts";
import type { Server } from "../deploy/join-file.ts";
import { guardMovingActive, retire } from "./server-steps.ts";

vi.mock("../../../infra/base/api.ts");
vi.mock("../../../infra/cli/output.ts");

vi.stubEnv("CI", "1");

const target: Target = { url: "", token: null };

test("a running server with the active cluster is replaced only after a promotion, and a dead one only with --yes", async () => {
  const clusters = ["a", "b"].map((cluster_id) => ({ cluster_id, healthy: true }));
  const body = { services: [{ name: "web", clusters, active: { cluster_id: "a" } }] };
  vi.mocked(callOk).mockResolvedValue(body as never);
  await expect(guardMovingActive(target, ["a"], true, {})).rejects.toThrow("mpreg services promote web b");
  await guardMovingActive(target, ["b"], true, {});
  expect(progress).not.toHaveBeenCalled();
  await expect(guardMovingActive(null, ["b"], false, {})).rejects.toThrow("add --yes");
  await expect(guardMovingActive(target, ["a"], false, {})).rejects.toThrow("add --yes");
  await guardMovingActive(target, ["a"], false, { yes: true });
  expect(progress).toHaveBeenLastCalledWith(expect.stringContaining("without a promotion"));
});

test("a former primary is not proposed for a promotion before its readmission", async () => {
  const clusters = ["a", "b", "c"].map((cluster_id) => ({ cluster_id, healthy: true }));
  const body = { services: [{ name: "web", clusters, active: { cluster_id: "a", former_primaries: ["b"] } }] };
  vi.mocked(callOk).mockResolvedValue(body as never);
  await expect(guardMovingActive(target, ["a"], true, {})).rejects.toThrow("mpreg services promote web c");
  await expect(guardMovingActive(target, ["a", "c"], true, {})).rejects.toThrow("mpreg services readmit web b");
});

test("the removal of a dead server warns if its record stays", async () => {
  const hosts = [{ host: "shop.example", addresses: [{ hub_id: "oslo", value: "192.0.2.3", stays: "paused" }] }];
  vi.mocked(callOk).mockResolvedValue({ hubs: [{ hub_id: "oslo", state: "failed" }], hosts } as never);
  await retire(target, { name: "oslo" } as Server);
  expect(progress).toHaveBeenLastCalledWith(expect.stringContaining("still leads to 192.0.2.3 (paused)"));
});
