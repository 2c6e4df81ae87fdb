import { Command } from "commander";
import { expect, test, vi } from "vitest";
import { control } from "../../../local/control-client.ts";
import { guardChange } from "../preview.ts";
import { chaosCommand } from "./chaos.ts";

const regions = [{ region: "eu", url: "http://127.0.0.1:1", state: "running" }];

vi.mock("../preview.ts");
vi.mock("../../../local/control-client.ts");
vi.mock("../../../local/planet-token.ts");
vi.mock("../../target.ts", async (original) => ({
  ...(await original<object>()),
  localPlanet: async () => ({ regions, supervisor: {} }),
}));

test("chaos kill guards the services that only the region has, before it kills anything", async () => {
  vi.mocked(guardChange).mockImplementation((_target, change) => Promise.reject(change));
  const killed = chaosCommand(new Command()).parseAsync(["kill", "EU"], { from: "user" });
  await expect(killed).rejects.toEqual({ fail: ["eu"] });
  expect(control).not.toHaveBeenCalled();
});
