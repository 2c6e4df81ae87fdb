/** The client in each runtime, against the hubs and the command of the previous release. */
import { execFile, spawnSync } from "node:child_process";
import { appendFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type ConnectOptions, connect } from "../../client/index.ts";
import { startBrowser } from "../console/browser.ts";
import { PREVIOUS_RELEASE } from "../released/previous-release.ts";
import { checkOut } from "./check-out.ts";
import { LocalPlanet } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { listen } from "./site-lab.ts";

const EXPECTED = { seen: [2, 3, 4, 5, 6, 7, 8, 9], leader: "me", left: [], isCurrent: true };

describe.runIf(spawnSync("git", ["cat-file", "-e", PREVIOUS_RELEASE], { cwd: import.meta.dirname }).status === 0)(
  "with the previous release",
  () => {
    let released: string;
    let planet: LocalPlanet;
    let options: ConnectOptions;
    let bundle: string | undefined;
    const tourAs = (id: string): string =>
      `(() => { ${bundle}; return program.tour(${JSON.stringify(options)}, "${id}"); })()`;

    beforeAll(async () => {
      released = checkOut(PREVIOUS_RELEASE);
      const topology = join(released, "test/planet/one-region.yaml");
      appendFileSync(topology, 'security: { cors: { allowed_origins: ["*"] } }\n');
      planet = (await LocalPlanet.at(topology)).runBy(join(released, "infra/bin/mpreg.js"));
      const { url, tokens } = await planet.start();
      options = { edges: [url], token: tokens.operator };
      const entryPoints = [join(import.meta.dirname, "client-tour.ts")];
      bundle = (await build({ entryPoints, bundle: true, write: false, globalName: "program", target: "es2022" }))
        .outputFiles[0]?.text;
    });

    afterAll(async () => {
      await planet.remove();
      rmSync(released, { recursive: true });
    });

    test("the client's lock and the command's exclude each other", async () => {
      const { lock, leader } = connect(options);
      const refused = await lock("shared", () => planet.mpreg("lock", "shared", "--timeout", "0", "--", "true"));
      expect(refused.code).toBe(75);
      const { child, printed } = planet.background(
        "lock",
        "shared",
        "--",
        "sh",
        "-c",
        "echo $MPREG_FENCING_TOKEN; cat",
      );
      onTestFinished(() => void child.kill("SIGKILL"));
      await expect.poll(() => printed.stdout, { timeout: PATIENCE_MS }).not.toBe("");
      expect(await leader("shared")).toMatchObject({ fencingToken: Number(printed.stdout) });
      await expect(lock("shared", String, { timeoutMs: 0 })).rejects.toMatchObject({ code: "lock_held" });
      const next = await lock("shared", (held) => held.fencingToken, { waiting: () => child.stdin?.end() });
      expect(next).toBeGreaterThan(Number(printed.stdout));
    });

    test("the methods work in a process of Node, which then exits", async () => {
      const file = join(released, "tour.mjs");
      writeFileSync(file, `console.log(JSON.stringify(await ${tourAs("node")}));`);
      const { stdout } = await promisify(execFile)(process.execPath, [file]);
      expect(JSON.parse(stdout)).toEqual(EXPECTED);
    });

    test("they work in a Worker", async () => {
      const script = `export default { fetch: async () => Response.json(await ${tourAs("worker")}) };`;
      const runtime = new Miniflare(
        convertV4MiniflareOptions({ modules: true, script, cf: false, compatibilityDate: "2025-01-01" }),
      );
      onTestFinished(() => runtime.dispose());
      expect(await (await fetch(await runtime.ready)).text()).toBe(JSON.stringify(EXPECTED));
    });

    test("they work in Chromium, from another origin", async () => {
      await using site = createServer((_, response) => response.end());
      await using browser = await startBrowser();
      const page = await browser.newPage();
      await page.goto(await listen(site));
      expect(await page.evaluate(tourAs("browser"))).toEqual(EXPECTED);
    });
  },
);
