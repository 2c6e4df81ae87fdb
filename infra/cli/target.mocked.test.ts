import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { readFederationState } from "../local/federation-state.ts";
import { runsWranglerDev } from "./project.ts";
import { developmentTarget } from "./wrangler-dev.ts";

vi.mock("../local/federation-state.ts");
vi.mock("../local/planet-token.ts");
vi.mock("./project.ts");
vi.mock("./wrangler-dev.ts");

const PLANET = { url: "http://127.0.0.1:1", regions: [] };

/** Each call is a new command, which has resolved no target yet. */
async function target(): Promise<unknown> {
  vi.resetModules();
  return (await import("./target.ts")).resolveTarget({ stateDir: ".mpreg" }, "operator");
}

beforeEach(() => {
  vi.mocked(readFederationState).mockResolvedValue(PLANET as never);
  vi.mocked(runsWranglerDev).mockResolvedValue(true);
});

test("beside a federation in wrangler dev, a command uses the local planet only with --state-dir", async () => {
  vi.mocked(developmentTarget).mockResolvedValue({ url: "http://localhost", token: null });
  await expect(target()).rejects.toThrow(/--url wrangler\n.*--state-dir \.mpreg$/);
  process.argv.push("--state-dir=.mpreg");
  onTestFinished(() => void process.argv.pop());
  expect(await target()).toMatchObject({ url: PLANET.url });
});

test("beside a wrangler dev without a federation, a command uses the local planet", async () => {
  vi.mocked(developmentTarget).mockRejectedValue(new Error("wrangler does not run mpreg-eu-west"));
  expect(await target()).toMatchObject({ url: PLANET.url });
});
