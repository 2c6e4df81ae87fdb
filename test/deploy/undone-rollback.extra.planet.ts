/** Tests the apply within `mpreg deploy`, against a fake platform whose edges lead to a real federation. */
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../infra/base/layout.ts";
import { listen } from "../../infra/base/runtime/listen.ts";
import { loadSecrets } from "../../infra/base/runtime/secrets.ts";
import { FEDERATION_FILE, SITES_FILE } from "../../infra/cli/project.ts";
import { startFederation } from "../../infra/local/testing/index.ts";
import { ALL_OLD, did, mpreg, pathOf, TOPOLOGY, useFakePlatform } from "./command.ts";

useFakePlatform();

const EDGE = ["--url", "https://mpreg-center.acme.workers.dev"];

test("a pipeline's deployment neither undoes a rollback nor gives a secret away, even with --yes, and names what it removes", async () => {
  const cluster = createServer((_, response) => void response.end("ok"));
  onTestFinished(() => cluster.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${await listen(cluster, 0)}`;
  const federation = await startFederation({ topology: join(ROOT, "infra/topologies/smallest.yaml") });
  onTestFinished(() => federation.stop());
  const { peerKey } = await loadSecrets(dirname(federation.logs));

  const folder = pathOf("project");
  await mkdir(folder);
  await writeFile(join(folder, FEDERATION_FILE), TOPOLOGY);
  const declare = (weight: number, id = "web-london", more = {}): Promise<void> => {
    const clusters = [{ id, place: "London", endpoints: [endpoint], weight }];
    const file = {
      sites: [{ hosts: ["www.shop.test"], service: "web" }],
      services: [{ name: "web", clusters, ...more }],
    };
    return writeFile(join(folder, SITES_FILE), JSON.stringify(file));
  };
  const platform = { regions: ALL_OLD, realEdge: Object.values(federation.regions)[0] ?? "" };
  const env = { CI: "true", MPREG_TOKEN: federation.token, MPREG_PEER_KEY: peerKey };
  const run = (...args: string[]): ReturnType<typeof mpreg> => mpreg(platform, env, args, folder);
  const deploy = ["deploy", "--yes", "--sites-only", "--take-over", "--no-verify"];

  for (const weight of [1, 2]) {
    await declare(weight);
    expect(await run("apply", ...EDGE)).toMatchObject({ code: 0 });
  }
  expect(await run("rollback", ...EDGE)).toMatchObject({ code: 0 });

  const refused = await run(...deploy);
  expect([refused.code, did(refused.calls)], refused.told).toEqual([1, []]);
  expect(refused.told).toContain("has rolled back weight of the cluster web-london, and this file would undo that");

  await declare(1, "web-leeds");
  const { code, told } = await run(...deploy);
  expect([code, told]).toEqual([0, expect.stringContaining(`applied ${SITES_FILE} as version 4`)]);
  expect(told).toContain("would lose the cluster web-london");

  const registered = await fetch(`${platform.realEdge}/api/clusters`, {
    method: "POST",
    headers: { authorization: `Bearer ${federation.token}`, "content-type": "application/json" },
    body: JSON.stringify({ cluster_id: "early", endpoints: [{ url: endpoint }], services: [{ name: "web" }] }),
  });
  expect(registered.status).toBe(201);
  await declare(1, "web-leeds", { request_headers: { "x-key": "hush" } });
  const withheld = await run(...deploy);
  expect([withheld.code, withheld.told]).toEqual([1, expect.stringContaining("--allow early")]);
});
