/** Builds what users install from, once for all tests. */
import { cp, readFile } from "node:fs/promises";
import { join, matchesGlob, relative } from "node:path";
import type { TestProject } from "vitest/node";
import manifest from "../../package.json" with { type: "json" };
import { root } from "../conventions/source-files.ts";
import { Project } from "./project.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** Arguments for `npm install`. */
    sources: Readonly<Record<"tarball" | "git" | "client", string>>;
    /** The working tree without the files of .dockerignore. */
    checkout: string;
    /** The folder with the `node` of version 20, on which the commands refuse to run. */
    oldNode: string;
  }
}

export default async function setup(tests: TestProject): Promise<() => Promise<void>> {
  const shared = await Project.empty();
  const checkout = shared.path("checkout");
  const patterns = (await readFile(join(root, ".dockerignore"), "utf8")).trim().split("\n");
  const isIgnored = (path: string): boolean => patterns.some((pattern) => matchesGlob(relative(root, path), pattern));
  await cp(root, checkout, { recursive: true, filter: (path) => !isIgnored(path) });
  const git = "git --git-dir mpreg.git --work-tree checkout -c user.name=test -c user.email=test@localhost";
  const node = `npm:node-${process.platform}-${process.arch}`;
  await Promise.all([
    shared.run(`git init --bare mpreg.git && ${git} add --all && ${git} commit --no-gpg-sign --message test`),
    shared.run(`npm install --no-bin-links node20@${node}@20.20.2`),
    new Project(root).run(`npm_config_pack_destination='${shared.folder}' npm run packages`),
  ]);
  tests.provide("checkout", checkout);
  tests.provide("sources", {
    tarball: shared.path(`mpreg-${manifest.version}.tgz`),
    client: shared.path(`mpreg-client-${manifest.version}.tgz`),
    git: `git+file://${shared.path("mpreg.git")}`,
  });
  tests.provide("oldNode", shared.path("node_modules/node20/bin"));
  return () => shared.remove();
}
