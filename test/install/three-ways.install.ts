/**
 * Types the README's three ways, and the pages to which they lead, in a fresh clone and in a project that has installed the
 * tarball. wrangler reaches only the stand-in for Cloudflare.
 */
import { readFile, rm } from "node:fs/promises";
import { afterAll, beforeAll, beforeEach, describe, expect, inject, onTestFinished, test } from "vitest";
import { readText } from "../conventions/source-files.ts";
import type { Cloudflare } from "../deploy/stand-in/api.ts";
import { follow } from "../docs/follow.ts";
import type { ReadersShell } from "../docs/shell.ts";
import { type ShellStep, shellSteps } from "../docs/shell-steps.ts";
import { PATIENCE_MS } from "../planet/questions.ts";
import { freePort } from "../ports.ts";
import { Project } from "./project.ts";
import { attended, blockOf, lineOf, onlineShell } from "./reader.ts";

const GUIDE = "docs/guides/WRANGLER.md";
const TESTING = "docs/guides/TESTING.md";

interface User {
  readonly project: Project;
  readonly cloudflare: Cloudflare;
  /** Has the variables of the stand-in. */
  readonly shell: ReadersShell;
  /** The command that puts `mpreg` on a shell's `PATH`. */
  readonly setPath: string;
  type(step: ShellStep): Promise<string>;
  close(): Promise<void>;
}

const edited = (step: ShellStep, part: string | RegExp, text: string): ShellStep => ({
  ...step,
  text: step.text.replace(part, text),
});

/** The user has installed MPREG, and has an account with the subdomain `acme`, but no API token. */
async function newUser(isClone: boolean): Promise<User> {
  const [parent, home] = await Promise.all([Project.empty(), Project.empty()]);
  // The README writes files beside a clone.
  await parent.run("mkdir mine && mv package.json mine");
  const project = new Project(parent.path("mine"));
  const { git, tarball } = inject("sources");
  const clone = `rm package.json && git clone '${git.replace("git+", "")}' . && npm ci`;
  await project.run(isClone ? `${clone} && npm_config_prefix='${home.folder}' npm link` : `npm install '${tarball}'`);
  const setPath = isClone ? `PATH='${home.path("bin")}':$PATH` : lineOf("docs/guides/INSTALL.md", "export PATH").text;

  const { cloudflare, shell, close } = await onlineShell(project, home);
  await shell.type(setPath);
  return {
    project,
    cloudflare,
    shell,
    setPath,
    type: (step) => follow(shell, attended(step)),
    async close() {
      shell.close();
      await close();
      await Promise.all([parent.remove(), home.remove()]);
    },
  };
}

describe.each(["installation", "clone"])("in the %s", (place) => {
  const isClone = place === "clone";
  let user: User;

  beforeAll(async () => {
    user = await newUser(isClone);
  });

  afterAll(() => user?.close());

  if (isClone) {
    test("the README's dry run needs no earlier step and no account", async () => {
      expect(await user.type(lineOf("README.md", "--dry-run"))).toContain("Total Upload");
      expect(user.cloudflare.calls).toEqual([]);
    });

    test("the README leads from the start of the planet through a failover to a project beside the clone", async () => {
      const shell = await user.project.shell();
      onTestFinished(() => shell.type(`cd '${user.project.folder}'; npm stop`).then(() => shell.close()));
      const ports = { "8080": String(await freePort()) };
      const steps = [
        edited(lineOf("README.md", "npm start"), /^npm ci && (.*?) +#.*/, `$1 --port ${ports[8080]}`),
        ...shellSteps("README.md").filter(({ text }) => /mpreg (route|chaos)|curl/.test(text)),
        blockOf("README.md", "npm pack"),
        lineOf("README.md", "npm install"),
        lineOf("README.md", "mpreg init"),
      ];
      expect(steps).toHaveLength(8);
      for (const step of steps) await follow(shell, { ...step, failures: 0 }, { ports, patienceMs: PATIENCE_MS });
    });
  }

  test("the curl commands of the guide to routes work on the default planet", async () => {
    const shell = await user.project.shell();
    await shell.type(user.setPath);
    onTestFinished(() => shell.type("mpreg stop").then(() => shell.close()));
    const ports = {
      "8080": String(await freePort()),
      "3000": String(await freePort()),
      "3001": String(await freePort()),
    };
    await user.project.run(
      `${isClone ? "npm start --" : "npx --no-install mpreg start"} --detach --port ${ports[8080]}`,
    );
    const blocks = shellSteps("docs/guides/ROUTING.md").filter(({ text }) => /\$(EDGE|NAIROBI)/.test(text));
    expect(blocks).toHaveLength(5);
    for (const step of blocks) await follow(shell, step, { ports, patienceMs: PATIENCE_MS });
  });

  test("the guide for wrangler deploys three regions, verifies them and removes them", async () => {
    const { scripts, unknownCalls } = user.cloudflare;
    for (const step of shellSteps(GUIDE)) {
      const destroys = step.text.includes("destroy");
      if (destroys) expect([scripts.size, user.cloudflare.namespaces.length]).toEqual([3, 3]);
      const output = await user.type(step);
      if (destroys) expect([[...scripts.keys()], user.cloudflare.namespaces]).toEqual([[], []]);
      // Any number matches a number of a quoted line, but the prices must be the real ones.
      for (const price of step.printed?.match(/ \d+\.\d\d\b/g) ?? []) expect(output).toContain(price);
    }
    // The last of the guide's special cases creates a namespace by hand.
    expect([user.cloudflare.namespaces, unknownCalls]).toMatchObject([[{ jurisdiction: "eu" }], []]);
  });

  test("the README's example for Miniflare passes", async () => {
    // The page gives these two commands in its text.
    const inClone = ["npm run build:package", "node --test examples/testing/miniflare.test.mjs"];
    for (const command of inClone) expect(readText(TESTING)).toContain(`\`${command}\``);
    const commands = isClone ? inClone : blockOf(TESTING, "miniflare.test.mjs").text.trim().split("\n");
    expect(await user.project.run(commands.join(" && "))).toContain("pass 1");
  });
});

describe("a missing step gives the message that the guide for wrangler lists", () => {
  const login = blockOf(GUIDE, "login");
  const init = blockOf(GUIDE, "mpreg init");
  const addSubdomain = edited(
    init,
    /.+/s,
    "sed -i 's/^federation:/&\\n  workers_subdomain: acme/' mpreg-federation.yaml",
  );
  const setKey = (key: string): ShellStep =>
    edited(init, /.+/s, `sed -i '/^MPREG_PEER_KEY/s/=.*/=${key}/' mpreg-secrets.env`);
  const plan = blockOf(GUIDE, "mpreg plan");
  const dryRun = lineOf("README.md", "--dry-run");
  const upload = lineOf("README.md", "--secrets-file");
  const withoutSecrets = edited(upload, /--secrets-file.*/, "");
  const [, faults = ""] = readText(GUIDE).split("## What can go wrong");
  const messages = [...faults.matchAll(/^\| `(.+?)(?: …)?` \|/gm)].map(([, message = ""]) => message);
  let user: User;

  /** `part` selects a row of the table. */
  async function expectRefusal(step: ShellStep, part: string): Promise<void> {
    const message = messages.find((each) => each.includes(part)) ?? `a row with ${part}`;
    const { size } = user.cloudflare.scripts;
    expect.soft(await user.type({ ...step, failures: 1, printed: null })).toContain(message);
    expect(user.cloudflare.scripts.size).toBe(size);
  }

  beforeEach(async () => {
    user = await newUser(false);
    await user.type(login);
    return () => user.close();
  });

  test("before the first upload", async () => {
    const { project, cloudflare, type } = user;
    // Node 20 cannot preload the stand-in's TypeScript, so this must be the dry run.
    await expectRefusal(edited(dryRun, /^/, `NODE_OPTIONS= PATH='${inject("oldNode")}':$PATH `), "Node.js");
    await expectRefusal(dryRun, "No environment");
    await type(init);
    await expectRefusal(upload, "could not reach");
    await type(addSubdomain);
    await type(plan);
    await expectRefusal(edited(upload, "--env us-east", ""), "--env");
    await expectRefusal(withoutSecrets, "JWT_SECRET_KEY");
    cloudflare.subdomain = null;
    await expectRefusal(upload, "subdomain");
    cloudflare.subdomain = "acme";
    await type(setKey(""));
    await expectRefusal(upload, "is empty");
    await rm(project.path("mpreg-secrets.env"));
    await expectRefusal(upload, "Could not read");
  });

  test("after the first upload, and the remedies help", async () => {
    const { project, type } = user;
    const secondUpload = lineOf(GUIDE, "eu-west --secrets-file");
    const verifyLinks = edited(lineOf(GUIDE, "mpreg verify"), /$/, " --only links");
    for (const step of [init, addSubdomain, plan, upload]) await type(step);
    await expectRefusal(edited(verifyLinks, "--wait 60s", "--wait 1s"), "links");
    const original = await readFile(project.path("mpreg-secrets.env"), "utf8");
    await type(setKey("x".repeat(32)));
    await expectRefusal(secondUpload, "differs");
    await project.write("mpreg-secrets.env", original);
    // The last one shows that a later upload keeps the secrets.
    for (const step of [secondUpload, lineOf(GUIDE, "ap-southeast --secrets-file"), withoutSecrets]) await type(step);
    expect(await type(verifyLinks)).toContain("links: ok");
  });
});
