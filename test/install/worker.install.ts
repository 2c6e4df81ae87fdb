/** Follows the guide for Workers in a new project of pnpm. wrangler reaches only the stand-in for Cloudflare. */
import { mkdir, readFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { readText } from "../conventions/source-files.ts";
import { follow } from "../docs/follow.ts";
import type { ReadersShell } from "../docs/shell.ts";
import { type ShellStep, shellSteps } from "../docs/shell-steps.ts";
import { freePort } from "../ports.ts";
import { Project } from "./project.ts";
import { attended, fileOf, lineOf, onlineShell } from "./reader.ts";
import { background, statusOf } from "./services.ts";

const GUIDE = "docs/guides/WORKERS.md";
const PRINTED_FILES = { "wrangler.jsonc": "jsonc", "src/index.ts": "ts" };
const ports = { "8787": String(await freePort()), "3000": String(await freePort()), "8080": String(await freePort()) };
const shop = `http://localhost:${ports[8787]}`;

let home: Project;
let project: Project;
let shell: ReadersShell;

function stepsOf(heading: string): ShellStep[] {
  const section = readText(GUIDE)
    .split(/^## /m)
    .find((text) => text.startsWith(heading));
  if (section === undefined) throw new Error(`${GUIDE} has no section ${heading}`);
  return shellSteps(GUIDE, section);
}

/** The registry keeps these Workers apart from the developer's own. */
function develop(line: string): void {
  const direct = line.trim().replace("npx ", "node_modules/.bin/");
  background(project, `WRANGLER_REGISTRY_PATH='${home.path("registry")}' ${direct} --inspector-port 0`);
}

const invoice = async (): Promise<string> => (await fetch(`${shop}/invoices`, { method: "POST" })).text();

beforeAll(async () => {
  home = await Project.empty();
  project = new Project(home.path("my shop"));
  await mkdir(project.folder);
  await project.write("package.json", "{}");
  // The federation would not start if it got this variable of the user's Worker.
  await project.write(".dev.vars", "MPREG_REGION=mine\n");
  await home.run(`cp '${inject("sources").tarball}' . && npm install pnpm@12`);
  const [install = ""] = /pnpm add [^`]*/.exec(readText(GUIDE)) ?? [];
  const { wrangler } = manifest.dependencies;
  await project.run(
    `../node_modules/.bin/${install.replace("wrangler", `$&@${wrangler}`)} typescript@${manifest.devDependencies.typescript}`,
  );
  shell = await project.shell({ WRANGLER_REGISTRY_PATH: home.path("registry") });
});

afterAll(async () => {
  shell?.close();
  await home.remove();
});

test("the guide's files are those of the example, and their types are right", async () => {
  await follow(shell, lineOf(GUIDE, "mpreg init"));
  for (const [name, language] of Object.entries(PRINTED_FILES))
    expect(await readFile(project.path(name), "utf8")).toBe(fileOf(GUIDE, language));
  // pnpm's own folder for the package has the version in its name.
  expect(await readFile(project.path("wrangler.mpreg.toml"), "utf8")).not.toContain(".pnpm");
  await project.run("npx wrangler types && npx tsc");
  await project.write(
    "src/wrong.ts",
    readText("examples/worker/src/index.ts").replace("{ signal }", '{ maxAgeMs: "5s" }'),
  );
  await expect(project.run("npx tsc")).rejects.toThrow(/wrong\.ts.*'string' is not assignable/s);
});

test("one wrangler runs the Worker with routing, a lock and a flag", async () => {
  const [dev, service, ...steps] = stepsOf("Run") as [ShellStep, ShellStep, ...ShellStep[]];
  await shell.type('export PATH="$PWD/node_modules/.bin:$PATH"');
  expect((await shell.type("mpreg state get shop/a --url wrangler")).output).toContain(dev.text.trim());
  expect((await shell.type("mpreg console --url wrangler")).output).toContain(
    "wrangler dev -c wrangler.mpreg.toml --port 8080",
  );
  develop(`${dev.text.trim()} --port ${ports[8787]}`);
  background(project, service.text.trim().replace("3000", ports[3000]));
  await expect.poll(() => statusOf(shop)).toBe(404);
  const { headers } = await fetch(shop, { headers: { accept: "text/html" } });
  expect([headers.get("x-mpreg-error"), headers.get("content-type")]).toEqual([
    "service_unknown",
    expect.stringContaining("text/html"),
  ]);
  for (const step of steps) {
    const closes = step.text.includes("closed");
    if (closes)
      expect((await Promise.all([invoice(), invoice(), invoice()])).sort()).toEqual(
        [2, 3, 4].map((n) => `Invoice ${n}\n`),
      );
    // The shell counts the status 503 as a failure.
    await follow(shell, { ...step, failures: closes ? 1 : 0 }, { ports, patienceMs: closes ? 10_000 : 0 });
  }
});

test("two wranglers keep the data, give the console a port, and serve a list of bindings and the default entrypoint", async () => {
  const config = JSON.parse(await readFile(project.path("wrangler.jsonc"), "utf8"));
  const services = [
    ...config.services,
    { ...config.services[0], binding: "MPREG_EU", service: "mpreg-eu-west" },
    { binding: "PLAIN", service: "mpreg-us-east" },
  ];
  await project.write("list.json", JSON.stringify({ ...config, services, main: "list.ts" }));
  const worker = readText("examples/worker/src/index.ts")
    .replace("env.MPREG", "[env.MPREG_EU, $&]")
    .replace("mpreg.state.get<number>", 'connect({ binding: env.PLAIN, token: "any" }).state.get');
  await project.write("list.ts", worker);
  // A deployment leaves the file like this, with an invalid account at its top level.
  await project.run(`sed -i '1a account_id = "0123"' wrangler.mpreg.toml && npx mpreg plan --write`);
  expect(await readFile(project.path("wrangler.mpreg.toml"), "utf8")).toContain("--env REGION");
  const [federation = ""] = /npx wrangler dev [^`]*--port 8080/.exec(readText(GUIDE)) ?? [];
  develop(federation.replace("8080", ports[8080]));
  await expect.poll(() => statusOf(`http://localhost:${ports[8080]}/console/`)).toBe(200);
  develop(`npx wrangler dev -c list.json --port ${ports[8787]}`);
  // Until the restarted hubs answer, the flag has its fallback, so a POST would use up numbers.
  await expect.poll(async () => (await fetch(shop)).text()).toBe("Back soon\n");
  expect(await invoice()).toBe("Back soon\n");
  await project.run(`npx mpreg state put shop/flags/closed false --url localhost:${ports[8080]}`);
  await expect.poll(invoice).toBe("Invoice 5\n");
});

test("the deployed Worker reaches the federation, and has none of its secrets", async () => {
  await project.run("rm wrangler.mpreg.toml && npx mpreg init --worker --namespace shop");
  const { cloudflare, shell: online, close } = await onlineShell(project, home);
  onTestFinished(close);
  onTestFinished(() => online.close());
  await online.type('export PATH="$PWD/node_modules/.bin:$PATH"');
  for (const command of ["wrangler login", "mpreg deploy", "wrangler deploy"])
    await follow(online, attended(lineOf(GUIDE, command)));
  expect(cloudflare.scripts.get("shop")?.bindings.map(({ name }) => name)).toEqual(["MPREG"]);
  const maps = cloudflare.scripts.get("mpreg-eu-west")?.modules.filter(({ type }) => type.includes("source-map"));
  expect(maps?.flatMap(({ text }) => JSON.parse(text).sources)).toContainEqual(
    expect.stringContaining("workers/edge/dispatch/edge.ts"),
  );
  const post = `node -e 'fetch("https://shop.acme.workers.dev/invoices", { method: "POST" }).then((r) => r.text()).then(console.log)'`;
  await expect.poll(async () => (await online.type(post)).output).toContain("Invoice 1");

  // An upload with wrangler guards the file too.
  const upload = "npx wrangler deploy -c wrangler.mpreg.toml --env eu-west";
  const regenerated = await online.type(`rm wrangler.mpreg.toml; mpreg plan --write; ${upload}; mpreg plan --write`);
  expect(regenerated.output).toMatch(
    /until the next upload.*wrote the account.*Deployed mpreg-eu-west(?!.*(wrote|until))/s,
  );
  const deleted = await online.type("npx wrangler delete -c wrangler.mpreg.toml --force");
  expect(deleted).toMatchObject({ failures: 1, output: expect.stringContaining("Invalid account ID") });

  const unnamed = await online.type("npx wrangler deploy -c wrangler.mpreg.toml");
  expect(unnamed).toMatchObject({ failures: 1, output: expect.stringContaining("name a region with --env") });
  const renamed = await online.type("npx wrangler deploy -c wrangler.mpreg.toml --env eu-west --name shop");
  expect(renamed).toMatchObject({ failures: 1, output: expect.stringContaining("uploaded as shop") });

  // Without its records, the folder is like a checkout on another machine.
  await online.type(
    "sed -i 's/id: eu-west,/& jurisdiction: eu,/' mpreg-federation.yaml; mpreg plan --write; rm -r .mpreg",
  );
  const before = cloudflare.scripts.get("mpreg-eu-west");
  const refused = await online.type("npx wrangler deploy -c wrangler.mpreg.toml --env eu-west");
  expect(refused).toMatchObject({ failures: 1, output: expect.stringContaining("changes from none to eu") });
  expect(cloudflare.scripts.get("mpreg-eu-west")).toBe(before);
});
