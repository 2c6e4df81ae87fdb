import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import type { HubIdentity } from "../../../hub-core/base/types.ts";
import { listen } from "../../../infra/base/runtime/listen.ts";
import { hubApi } from "./hub-api.ts";
import { Introducer } from "./introduction.ts";

const PATIENCE = { timeout: 20_000 };
const PLACE = { region: "us-east", coordinates: { latitude: 1, longitude: 2 } };
const GLOBAL = { ...PLACE, hub_id: "g", tier: "global", parent: null };
/** The answer to both `/health` and `/api/registry/status`. */
const ANSWER = JSON.stringify({ node_id: "g", uptime_ms: 5_000, hubs: [GLOBAL] });

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${await listen(server, 0)}`;
}

async function introducing(
  seed: string,
  tier: "global" | "regional",
  uptimeMs = 0,
): Promise<{ logged: string[]; introduced: unknown[] }> {
  const logged: string[] = [];
  const introduced: unknown[] = [];
  const url = await serve(async (request, response) => {
    if (request.method === "POST") introduced.push(await json(request));
    response.end(JSON.stringify({ uptime_ms: uptimeMs }));
  });
  const hub: HubIdentity = { ...PLACE, hubId: "own", tier, parent: tier === "global" ? null : "g", address: url };
  const directory = await mkdtemp(join(tmpdir(), "mpreg-nodes-"));
  const seeds = [url, seed].map((each) => ({ hubId: null, url: each }));
  const api = hubApi(async () => "token", []);
  const stopping = new AbortController();
  const running = new Introducer({ hub, url, directory, seeds, api, log: (_, line) => logged.push(line) }).run(
    stopping.signal,
  );
  onTestFinished(async () => {
    stopping.abort();
    await running;
    await rm(directory, { recursive: true });
  });
  return { logged, introduced };
}

test("a seed that fails is reported once, and introduced when it answers", async () => {
  let refusals = 2;
  const seed = await serve((_, response) => response.writeHead(refusals-- > 0 ? 401 : 200).end(ANSWER));
  const { logged, introduced } = await introducing(seed, "regional");
  await expect
    .poll(() => logged, PATIENCE)
    .toEqual([expect.stringContaining("the same JWT_SECRET_KEY"), `found the global hub g at ${seed}`]);
  expect(introduced).toEqual([[{ ...GLOBAL, address: seed }]]);
});

test.each([
  [1_000, 1],
  [9_000, 0],
])("only the later of two global hubs is introduced to the other (own uptime %i ms)", async (uptimeMs, count) => {
  const { logged, introduced } = await introducing(
    await serve((_, response) => response.end(ANSWER)),
    "global",
    uptimeMs,
  );
  await expect.poll(() => logged, PATIENCE).toHaveLength(1);
  expect(introduced).toHaveLength(count);
});
