/** The site's visitors: a steady stream of requests, and a person with Chromium. */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { chmodSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { type Browser, chromium } from "playwright-core";
import { quoted } from "../../../infra/base/quoted.ts";
import { executable } from "../../console/browser.ts";
import { type Internet, UNBOUND } from "../../interop/internet.ts";
import type { Workspace } from "../../interop/workspace.ts";
import { HOST } from "./rented.ts";

const EVERY_MS = 100;
const PATIENCE_MS = 15_000;

export interface Failure {
  readonly address: string;
  readonly reason: string;
}

/** Returns the serial number of the certificate, which must be valid. A body makes it a POST. */
export async function visit(net: Internet, address: string, body = ""): Promise<string> {
  const options = { host: address, servername: HOST, headers: { host: HOST }, ca: readFileSync(net.roots) };
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const sent = request({ ...options, method: body ? "POST" : "GET", agent: false, signal }).end(body);
  const [response] = (await once(
    sent.on("error", () => undefined),
    "response",
  )) as [IncomingMessage];
  const { serialNumber } = (response.socket as TLSSocket).getPeerCertificate();
  assert.equal(await text(response), `shop${body}`, `status ${response.statusCode}`);
  return serialNumber;
}

/** Each request goes to one of the resolver's addresses. Unlike a browser, it tries no second one. */
export async function underTraffic(
  net: Internet,
  job: () => Promise<unknown>,
): Promise<{ requests: number; failures: Failure[] }> {
  const resolver = new Resolver();
  resolver.setServers([UNBOUND]);
  const send = async (n: number): Promise<Failure[]> => {
    const addresses = await resolver.resolve4(HOST).catch(() => []);
    const address = addresses.sort()[(n >> 1) % addresses.length];
    if (address === undefined) return [{ address: UNBOUND, reason: "no address" }];
    return visit(net, address, n % 2 ? "order" : "").then(
      () => [],
      ({ message }: Error) => [{ address, reason: message.split("\n")[0] ?? "" }],
    );
  };
  const sent: Promise<Failure[]>[] = [];
  const timer = setInterval(() => sent.push(send(sent.length)), EVERY_MS);
  await job().finally(() => clearInterval(timer));
  return { requests: sent.length, failures: (await Promise.all(sent)).flat() };
}

/** Chromium has no flag for another root, so only `visit` verifies the certificate. */
export function laptopBrowser(workspace: Workspace, { laptop }: Internet): Promise<Browser> {
  const command = laptop.command(executable()).map(quoted).join(" ");
  const executablePath = workspace.write("chromium", `#!/bin/sh\nexec ${command} "$@"\n`);
  chmodSync(executablePath, 0o755);
  return chromium.launch({ executablePath, args: ["--ignore-certificate-errors", "--no-proxy-server"] });
}

/** Each copy has its own database, so this also needs affinity. */
export async function useDjango(browser: Browser): Promise<void> {
  const page = await browser.newPage();
  await page.goto(`https://${HOST}/admin/auth/group/add/`);
  await page.fill("#id_username", "ada");
  await page.fill("#id_password", "secret");
  await page.click("[type=submit]");
  await page.fill("#id_name", "buyers");
  await page.click("[name=_save]");
  assert.match((await page.locator(".messagelist .success").textContent()) ?? "", /buyers/);
  await page.close();
}
