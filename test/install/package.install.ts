/** The package `mpreg` does the main job in an empty folder. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { root } from "../conventions/source-files.ts";
import { freePort } from "../ports.ts";
import { Project } from "./project.ts";
import { background, CLUSTER_FILE, expectSite, nodeFile, statusOf } from "./services.ts";

describe.each([
  { source: "git", topology: "--topology shop.yaml" },
  { source: "tarball", topology: "" },
] as const)("from $source", ({ source, topology }) => {
  let project: Project;
  const mpreg = (args: string): Promise<string> => project.run(`npx mpreg ${args}`);

  beforeAll(async () => {
    project = await Project.empty();
    await project.run(`npm install '${inject("sources")[source]}' && cp node_modules/mpreg/examples/testing/*.* .`);
  });

  afterAll(() => project.remove());

  describe("with a planet", () => {
    let url: string;

    beforeAll(async () => {
      const port = await freePort();
      url = `http://127.0.0.1:${port}`;
      await mpreg(`start --detach --port ${port} ${topology}`);
    });

    afterAll(() => mpreg("stop"));

    test("status, route and rolling-update --dry-run answer", async () => {
      // While a region stands still, its hubs are suspect. The status then fails, and routes lead elsewhere.
      await expect.poll(() => mpreg("status")).toContain("eu-west");
      await expect.poll(() => mpreg("route --service checkout --from London")).toMatch(/dublin|london/);
      expect(await mpreg("rolling-update --dry-run")).toMatch(/eu-west .* the same/);
    });

    test("the console's page and script are served", async () => {
      const page = await (await fetch(`${url}/console/`)).text();
      const [, script] = /src="[^"]*(assets\/[^"]+\.js)"/.exec(page) ?? [];
      expect(script).toBeDefined();
      expect(await statusOf(`${url}/console/${script}`)).toBe(200);
    });

    test("/docs is served with its viewer and the viewer's licences", async () => {
      const page = await (await fetch(`${url}/docs`)).text();
      const script = new URL(/src="([^"]+\.js)"/.exec(page)?.[1] ?? "missing", `${url}/docs`);
      const [viewer = "missing"] = /rapidoc-min-[\w-]+\.js/.exec(await (await fetch(script)).text()) ?? [];
      for (const file of [viewer, "rapidoc-min.js.LICENSE.txt"])
        expect(await statusOf(new URL(file, script).href), file).toBe(200);
    });

    test("a site is served", () => expectSite(project, "sites.yaml", "npx mpreg apply sites.yaml", url));

    test("the agent registers its cluster and leaves on SIGTERM", async () => {
      await project.write("cluster.yaml", CLUSTER_FILE);
      const agent = background(project, "npx mpreg agent --config cluster.yaml");
      await expect.poll(() => statusOf(`${url}/api/route?service=orders&from=Paris`)).toBe(200);
      await agent.stop();
      expect(agent.output()).toContain("orders-paris has left");
    });

    test("a large number keeps its digits, and dr-drill restores it", async () => {
      await mpreg("state put owner 1234567890123456789 --as-json");
      expect(await mpreg("state get owner --json")).toMatch(/"value": ?1234567890123456789\b/);
      await mpreg(`dr-drill --port ${await freePort()}`);
    });
  });

  test("a node keeps its data across a restart", async () => {
    const port = await freePort();
    await project.write("node.yaml", `${nodeFile(port)}security: { authentication: { method: none } }`);
    const key = `http://127.0.0.1:${port}/api/state/rate`;
    const write = { method: "PUT", body: "100", headers: { "content-type": "application/json" } };
    for (const request of [write, {}]) {
      const hub = background(project, "npx mpreg start-node --config node.yaml");
      await expect.poll(() => statusOf(key, request)).toBeLessThan(300);
      await hub.stop();
      expect(hub.output()).not.toMatch(/damaged|ExperimentalWarning/);
    }
  });

  test("plan and deploy --dry-run work", async () => {
    expect(await mpreg("plan")).toContain("7 regions");
    // Without npx, node_modules/.bin is not on the PATH. A global installation runs that way.
    const output = await project.run("node_modules/.bin/mpreg deploy --dry-run --region eu-west");
    expect(output).toMatch(/eu-west .* KiB/);
  });

  test("on an older Node, the command names the version that it needs", async () => {
    const status = project.run(`'${inject("oldNode")}/node' node_modules/.bin/mpreg status`);
    await expect(status).rejects.toThrow("needs Node 26 or later, and this is 20.");
  });

  if (source === "git") {
    test("the example for node:test passes", async () => {
      expect(await project.run("node --test node.test.mjs")).toContain("pass 1");
    });

    test("a test federation that nobody stops ends with its process", async () => {
      const program = `import { startFederation } from "mpreg/testing";
        console.log(JSON.stringify(await startFederation({ topology: "shop.yaml" })));`;
      await project.write("forgetful.js", program);
      const { regions, logs } = JSON.parse(await project.run("node forgetful.js"));
      await expect.poll(() => statusOf(regions["eu-west"]).catch(() => "gone")).toBe("gone");
      await expect.poll(() => existsSync(logs)).toBe(false);
    });

    test("the example for Miniflare passes", async () => {
      expect(await project.run("node --test miniflare.test.mjs")).toContain("pass 1");
    });
  }

  if (source === "tarball") {
    test("the example for vitest passes", async () => {
      await project.run(`npm install vitest@${manifest.devDependencies.vitest} vite@${manifest.devDependencies.vite}`);
      expect(await project.run("npx vitest run vitest.test.mjs")).toContain("1 passed");
    });

    test("mpreg/client and mpreg/testing have types", async () => {
      const program = `import { connect } from "mpreg/client";
        import { miniflareFederation, startFederation } from "mpreg/testing";
        const { workers } = await miniflareFederation({ topology: "shop.yaml" });
        // @ts-expect-error the name is part of the Worker's config
        workers[0]?.name;
        const { url, token, killRegion } = await startFederation();
        // @ts-expect-error there is no such parameter
        connect({ edges: [url], token }).route({ servce: "checkout" });
        // @ts-expect-error the region is missing
        killRegion();`;
      await project.write("program.ts", program);
      await project.run(`'${join(root, "node_modules/.bin/tsc")}' --noEmit --strict --module nodenext program.ts`);
    });
  }
});
