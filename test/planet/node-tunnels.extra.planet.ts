/** A tunnel to a node that is alone, so that no other hub can confirm the agent's token. */
import { execFile, spawn } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../ports.ts";
import { until } from "./local-planet.ts";
import { NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";
import { SHOP, startCopy, visit } from "./visitors.ts";

const COMMAND = join(import.meta.dirname, "../../infra/bin/mpreg.js");
const EVENTUALLY = { timeout: PATIENCE_MS };
const NODE = "{ id: only, region: eu-west, hub_tier: global, coordinates: { latitude: 53.35, longitude: -6.26 } }";

test("a single node refuses the tunnel of a revoked token, and the agent names the revocation", async () => {
  const [port, copy, processes] = await Promise.all([freePort(), startCopy("office"), NodeProcesses.open()]);
  onTestFinished(() => processes.close().then(() => copy.kill()));
  const file = await processes.file("only", NODE, port);
  const network = `network: { tunnel_port: ${port + 20}, site_processes: 1,`;
  await writeFile(file, (await readFile(file, "utf8")).replace("network: {", network));
  const node = processes.start("only", ["--config", file]);
  const [admin, token] = await Promise.all([processes.token("admin", file), processes.token("operator", file)]);
  await until("the node is ready", PATIENCE_MS, async () => node.events.some(({ event }) => event === "ready"));

  const url = `http://127.0.0.1:${port}`;
  const env = { PATH: process.env.PATH, MPREG_URL: url };
  const expose = [COMMAND, "expose", copy.url, "--service", "web", "--host", SHOP];
  const agent = spawn(process.execPath, expose, { env: { ...env, MPREG_TOKEN: token } });
  onTestFinished(() => void agent.kill("SIGKILL"));
  let printed = "";
  for (const output of [agent.stdout, agent.stderr]) output.on("data", (chunk: Buffer) => (printed += chunk));
  await expect.poll(() => visit(url), EVENTUALLY).toMatchObject({ copy: "office" });

  await promisify(execFile)(process.execPath, [COMMAND, "token", "revoke", token, "--yes"], {
    env: { ...env, MPREG_TOKEN: admin },
  });
  await expect.poll(() => printed, EVENTUALLY).toMatch(/the tunnel to \S+ does not open/);
  await expect(visit(url)).rejects.toThrow("503");
  await expect.poll(() => printed, EVENTUALLY).toContain(`${url}: 401 token_revoked`);
});
