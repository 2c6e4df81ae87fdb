/** Helpers shared by the tests of nodes and agents. */

import { expect, onTestFinished } from "vitest";
import { sitesFile, startCopy, visit } from "../planet/visitors.ts";
import type { Project, Running } from "./project.ts";

/** Nothing listens at the endpoint, and neither agents nor hubs probe one of this scheme. */
export const CLUSTER_FILE = `
cluster: { id: orders-paris, place: Paris, endpoints: ["tcp://127.0.0.1:3000"] }
services: [{ name: orders }]
agent: { drain_timeout: 1.0 }
`;

export function nodeFile(port: number): string {
  return `
node: { id: global-hub, region: eu-west, hub_tier: global, coordinates: { latitude: 53.35, longitude: -6.26 } }
network: { listen_port: ${port} }
monitoring: { metrics_enabled: false }
`;
}

/** Runs until the test ends. A test that fails shows the output. */
export function background(project: Project, line: string): Running {
  const running = project.start(line);
  onTestFinished(async ({ task }) => {
    await running.stop();
    if (task.result?.state === "fail") console.error(`${line}\n${running.output()}`);
  });
  return running;
}

export async function statusOf(url: string, options: RequestInit = {}): Promise<number> {
  const response = await fetch(url, { ...options, signal: AbortSignal.timeout(30_000) });
  await response.arrayBuffer();
  return response.status;
}

/** Applies a site from `file`, and visits it at `url`. */
export async function expectSite(project: Project, file: string, apply: string, url: string): Promise<void> {
  const copy = await startCopy("Dublin");
  onTestFinished(copy.kill);
  await project.write(file, sitesFile({ Dublin: copy }));
  await project.run(apply);
  await expect.poll(() => visit(url)).toMatchObject({ copy: "Dublin" });
}
