/** Follows the guides in a row, in one folder, with the installed package. Every address leads to the stand-in for Cloudflare. */
import { once } from "node:events";
import { cp, mkdir, readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename } from "node:path";
import { text } from "node:stream/consumers";
import { expect, inject, onTestFinished, test } from "vitest";
import { follow } from "../docs/follow.ts";
import type { ShellStep } from "../docs/shell-steps.ts";
import { startCopy } from "../planet/visitors.ts";
import { Project } from "./project.ts";
import { attended, blockOf, fileOf, lineOf, onlineShell } from "./reader.ts";

const WORKERS = "docs/guides/WORKERS.md";
const AGENT = "docs/guides/AGENT.md";
const NOTIFICATIONS = "docs/guides/NOTIFICATIONS.md";
const BACKUPS = "docs/operation/BACKUPS.md";
const UPDATES = "docs/operation/UPDATES.md";
const REGIONS = ["mpreg-ap-southeast", "mpreg-eu-west", "mpreg-us-east"];

const commandsOf = ({ text }: ShellStep): string[] => text.replace(/ +#.*/g, "").trim().split("\n");

test("the guides lead from an empty project through a failure and an update to an empty account", async () => {
  const home = await Project.empty();
  onTestFinished(() => home.remove());
  const project = new Project(home.path("my shop"));
  await mkdir(project.folder);
  await cp(inject("tarball"), home.path(basename(inject("tarball"))));
  const { cloudflare, network, shell, close } = await onlineShell(project, home);
  onTestFinished(close);
  onTestFinished(() => shell.close());
  const type = (step: ShellStep): Promise<string> => follow(shell, attended(step));
  const run = (line: string, failures = 0): Promise<string> =>
    type({ at: line, text: line, failures, hosts: [], printed: null });
  const visitWith = (headers: Record<string, string>): Promise<string> =>
    run(
      `node -e 'fetch("https://shop.acme.workers.dev/", ${JSON.stringify({ headers })}).then(async (r) => console.log(...r.headers.getSetCookie(), await r.text()))'`,
    );
  const visit = (): Promise<string> => visitWith({});

  const [dublin, nairobi] = await Promise.all([startCopy("Dublin"), startCopy("Nairobi")]);
  const messages: string[] = [];
  const chat = createServer(async (request, response) => {
    messages.push(await text(request));
    response.end("ok");
  });
  await once(chat.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void [dublin.kill(), nairobi.kill(), chat.close().closeAllConnections()]);
  network.servers.set("dublin.shop.example", Number(new URL(dublin.url).port));
  network.servers.set("ke.shop.example", Number(new URL(nairobi.url).port));
  network.servers.set("chat.shop.example", (chat.address() as AddressInfo).port);

  // The six commands. Only the installation may reach the registry.
  const six = blockOf(WORKERS, "npm install");
  const [install, ...others] = commandsOf(six);
  expect([commandsOf(blockOf("README.md", "npm install")), others.length]).toEqual([commandsOf(six), 5]);
  await project.run(`npm init --yes && ${install}`);
  expect(await type({ ...six, text: others.join("\n") })).toMatch(
    /price: about 5\.45 USD.*\[y\/N\].*verify: .*passed.*https:\/\/shop\.acme\.workers\.dev.*checkout-dublin is registered/s,
  );
  expect(cloudflare.scripts.get("shop")?.bindings.map(({ name }) => name)).toEqual(["MPREG"]);
  await expect.poll(visit).toContain('"copy":"Dublin"');
  await expect.poll(() => [...dublin.asked]).toContain("/health");
  await type(blockOf(WORKERS, "export PATH"));
  expect(await run("mpreg init --worker --namespace shop")).toContain("nothing changed");

  expect(await run("mpreg deploy --no-verify")).toContain("every region runs build");

  // wrangler reaches a region only with --env.
  const { length: calls } = cloudflare.calls;
  for (const command of ["delete --force", "secret put JWT_SECRET_KEY <<< x", "secret delete JWT_SECRET_KEY"])
    expect(await run(`npx wrangler -c wrangler.mpreg.toml ${command}`, 1)).toContain("name a region with --env REGION");
  expect(cloudflare.calls.slice(calls)).toEqual([]);
  expect(await run("npx wrangler deploy -c wrangler.mpreg.toml --env eu-west")).toContain("Deployed mpreg-eu-west");

  // A second project in the account must not replace the regions.
  for (const [name, reason] of Object.entries({ blog: "was not deployed for blog", shop: "has another key" })) {
    const second = `(mkdir ../${name} && cd ../${name} && mpreg init --federation && mpreg deploy --yes)`;
    expect(await run(second, 1)).toContain(reason);
  }

  await project.write("cluster.yaml", fileOf(AGENT, "yaml").replace("http://127.0.0.1:3000", nairobi.url));
  await run(`TOKEN=$(${lineOf(AGENT, "token issue").text})`);
  for (const line of commandsOf(blockOf(AGENT, "--dry-run")))
    await run(`MPREG_TOKEN=$TOKEN ${line.includes("--dry-run") ? line : `${line} > agent.log 2>&1 &`}`);
  await expect.poll(() => run("mpreg clusters list")).toMatch(/checkout-nairobi .*passing/);

  await project.write("notifications.yaml", fileOf(NOTIFICATIONS, "yaml"));
  await run("echo SLACK_URL=https://chat.shop.example/hook >> mpreg-secrets.env");
  expect(await type(blockOf(NOTIFICATIONS, "mpreg apply"))).not.toContain("no receiver");
  await type(blockOf(NOTIFICATIONS, "notifications test"));
  expect(messages).toHaveLength(1);

  expect(await visit()).toContain('"copy":"Dublin"');
  dublin.kill();
  expect(await visit()).toContain('"copy":"Nairobi"');
  await expect.poll(() => messages.slice(1).join()).toContain("checkout-dublin");

  await run("mpreg state put shop/rate 100");
  expect(await type({ ...blockOf(BACKUPS, "--inspect"), printed: null })).toContain("planet.backup: shop, ");

  // A changed setting gives the update a new build, as a new version does.
  await run("echo 'monitoring: { log_level: warn }' >> mpreg-federation.yaml");
  // As in CI, whose new checkout has no record of the deployment.
  await run("rm -r .mpreg/deploy");
  await type(blockOf(UPDATES, "mpreg rolling-update"));
  // A later upload with wrangler must not undo the update.
  await run("npx wrangler deploy -c wrangler.mpreg.toml --env eu-west");
  for (const region of REGIONS)
    expect(cloudflare.scripts.get(region)?.bindings).toContainEqual(
      expect.objectContaining({ name: "MPREG_LOG_LEVEL", text: "warn" }),
    );
  expect(await run("mpreg state get shop/rate")).toContain("100");
  await expect.poll(visit).toContain('"copy":"Nairobi"');
  expect(await readFile(project.path("agent.log"), "utf8")).not.toContain("token");

  await run("kill -9 %%; wait");

  // The declared copies replace the registered ones. Dublin is a backup at first, so the cookie names Ashburn.
  const [repaired, ashburn] = await Promise.all([startCopy("Dublin"), startCopy("Ashburn")]);
  onTestFinished(() => void [repaired.kill(), ashburn.kill()]);
  network.servers.set("dublin.shop.example", Number(new URL(repaired.url).port));
  network.servers.set("ashburn.shop.example", Number(new URL(ashburn.url).port));
  await run("mpreg clusters remove checkout-nairobi --yes");
  // An apply replaces the whole namespace, so the file keeps the receiver.
  const services = `${fileOf(WORKERS, "yaml")}\n${fileOf(NOTIFICATIONS, "yaml").replace(/^namespace:.*\n/, "")}`;
  const declareWithBackup = (place: string): Promise<void> =>
    project.write("services.yaml", services.replace(`place: ${place},`, "$& priority: 1,"));
  await declareWithBackup("Dublin");
  await type(blockOf(WORKERS, "mpreg apply"));
  const affinityCookie = /[\w-]*mpreg-\w+=[^;]+/;
  await expect.poll(visit).toMatch(new RegExp(`${affinityCookie.source}.*"copy":"Ashburn"`, "s"));
  const [cookie = ""] = affinityCookie.exec(await visit()) ?? [];
  await declareWithBackup("Ashburn");
  await run("mpreg apply services.yaml");
  await expect.poll(visit).toContain('"copy":"Dublin"');
  expect(await visitWith({ cookie })).toContain('"copy":"Ashburn"');

  await type(blockOf(WORKERS, "mpreg destroy"));
  expect([[...cloudflare.scripts.keys()], cloudflare.namespaces, cloudflare.unknownCalls]).toEqual([[], [], []]);
});
