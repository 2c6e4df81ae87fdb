import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { KEEPER_PID, SOCKETS } from "./config.ts";
import { holdCaddy } from "./keeper.ts";

vi.mock("./program.ts", () => ({ caddyVersion: async () => "2.6.2" }));
vi.mock("../../../../infra/base/runtime/watchdog.ts", () => ({
  FROZEN: "",
  watchForFreeze(_: unknown, frozen: () => void) {
    frozen();
    return () => undefined;
  },
}));

test("a starting node kills a frozen keeper that never greets it", async () => {
  const home = mkdtempSync(join(tmpdir(), "mpreg-keeper-"));
  const keeper = createServer((socket) => socket.unref()).unref();
  await once(keeper.listen(join(home, SOCKETS.keeper)), "listening");
  symlinkSync("99999999", join(home, KEEPER_PID));
  const killed = new Promise((resolve) =>
    vi.spyOn(process, "kill").mockImplementation((...args) => {
      resolve(args);
      return true;
    }),
  );
  onTestFinished(() => {
    vi.restoreAllMocks();
    keeper.close();
    rmSync(home, { recursive: true });
  });
  void holdCaddy(home, { httpPort: 1, httpsPort: 1, trustedProxies: [] }, () => undefined);
  expect(await killed).toEqual([99_999_999, "SIGKILL"]);
});
