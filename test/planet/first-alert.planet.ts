/** Follows docs/guides/NOTIFICATIONS.md in a project that has registered clusters and no sites file. */
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { listen } from "../../infra/base/runtime/listen.ts";
import { crashAll, Service } from "../hubs/service.ts";
import { LocalPlanet, type Outcome, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";

const COMMAND = join(import.meta.dirname, "../../infra/bin/mpreg.js");
const guide = await readFile(join(import.meta.dirname, "../../docs/guides/NOTIFICATIONS.md"), "utf8");
const FILE = /```yaml\n(.*?) *```/s.exec(guide)?.[1]?.replace(/^ {3}/gm, "") ?? "";
const WARNING = /^warning: .*\n/m.exec(guide)?.[0] ?? "the guide quotes no warning";

const messages: string[] = [];
const chat = createServer(async (request, response) => {
  messages.push(`${request.url} ${await text(request)}`);
  response.end("ok");
});
let planet: LocalPlanet;
let checkout: Service;

/** Runs in the project's folder, from which the command reads the secrets. */
function mpreg(line: string): Promise<Outcome> {
  const args = [COMMAND, ...line.split(" "), "--state-dir", planet.stateDir];
  return new Promise((resolve) =>
    execFile(process.execPath, args, { cwd: planet.stateDir }, (error, stdout, stderr) =>
      resolve({ code: error ? Number(error.code) : 0, stdout, stderr }),
    ),
  );
}

async function apply(file: string, ...flags: string[]): Promise<Outcome> {
  await writeFile(join(planet.stateDir, "notifications.yaml"), file);
  return mpreg(["apply notifications.yaml", ...flags].join(" "));
}

const cluster = async (): Promise<unknown> => (await planet.call(null, "/api/clusters/checkout-dublin")).body;

beforeAll(async () => {
  checkout = await Service.start();
  planet = await LocalPlanet.at(join(import.meta.dirname, "one-region.yaml"));
  await planet.start();
  const url = `http://127.0.0.1:${await listen(chat, 0)}/hush`;
  await writeFile(join(planet.stateDir, "mpreg-secrets.env"), `SLACK_URL=${url}\n`);
  const flags = `--namespace shop --service checkout --place Dublin --endpoint ${checkout.url} --check /health`;
  expect(await mpreg(`register --id checkout-dublin ${flags}`)).toMatchObject({ code: 0 });
  await until("the cluster is known", PATIENCE_MS, async () =>
    Object.hasOwn((await cluster()) as object, "registration"),
  );
});

afterAll(async () => {
  await planet.remove();
  chat.close();
  crashAll();
});

test("a receiver in the wrong namespace causes a warning, and its test message names the right one", async () => {
  expect(await apply(FILE.replace("namespace: shop\n", ""))).toMatchObject({ code: 0, stderr: WARNING });
  expect(await mpreg("notifications test")).toEqual({ code: 0, stdout: "chat: delivered\n", stderr: WARNING });
  expect(messages.splice(0)).toEqual([expect.stringContaining("clusters but no receiver: shop.")]);
  const stderr = `warning: the namespace default would lose the receiver chat\n${WARNING}`;
  expect(await apply("notifications: []", "--yes")).toMatchObject({ code: 0, stderr });
});

test("the guide's file leaves the cluster alone, and its receiver gets the test and the alert", async () => {
  const { registration } = (await cluster()) as { registration: number };
  expect(await apply(FILE)).toMatchObject({ code: 0, stderr: "" });
  expect(await mpreg("notifications test")).toEqual({ code: 0, stdout: "chat: delivered\n", stderr: "" });
  expect(await cluster()).toMatchObject({ state: "passing", registration });
  checkout.crash();
  await expect.poll(() => messages).toContainEqual(expect.stringMatching(/^\/hush .*checkout-dublin/));
});

test("a test covers every namespace", async () => {
  await apply(FILE.replace("shop", "blog"));
  const { code, stdout } = await mpreg("notifications test");
  expect([code, ...stdout.trim().split("\n").sort()]).toEqual([
    0,
    "chat in blog: delivered",
    "chat in shop: delivered",
  ]);
});

test("a file with only notifications removes no declared service", async () => {
  await apply(`${FILE}services: [name: web]\n`);
  expect(await apply(FILE)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("it would remove the service web from the namespace shop"),
  });
  expect((await mpreg("export --namespace shop")).stdout).toContain("name: web");
});
