/** The console as files that an edge serves. A clone builds them again when their sources are newer. */
import { copyFile, cp, mkdir, mkdtemp, readdir, readFile, rm, stat, utimes } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, sep } from "node:path";
import { BUILT, IS_BUILT, ROOT } from "../package/layout.ts";

const SOURCES = join(ROOT, "workers/console");
export const CONSOLE_FILES = IS_BUILT ? BUILT.console : join(SOURCES, "dist");
const PAGE = join(CONSOLE_FILES, "index.html");

export interface BuiltConsole {
  /** False: it was there already. */
  readonly isNew: boolean;
  /** The page's text, which names its scripts by their content. */
  readonly page: string;
}

export async function buildConsole(): Promise<BuiltConsole> {
  const isNew = !IS_BUILT && !(await isFresh());
  if (isNew) await build();
  return { isNew, page: await readFile(PAGE, "utf8") };
}

/** Beside what is there, which runtimes may be serving: scripts first, then the page that names them, and then nobody needs the old ones. */
async function build(): Promise<void> {
  const vite = await import("vite");
  const begun = new Date();
  const outDir = await mkdtemp(join(tmpdir(), "mpreg-console-"));
  try {
    await vite.build({ configFile: join(SOURCES, "vite.config.ts"), logLevel: "warn", build: { outDir } });
    await cp(join(outDir, "assets"), join(CONSOLE_FILES, "assets"), { recursive: true });
    await copyFile(join(outDir, "index.html"), PAGE);
    // What was saved meanwhile is newer.
    await utimes(PAGE, begun, begun);
    const needed = new Set(await readdir(join(outDir, "assets")));
    const old = (await readdir(join(CONSOLE_FILES, "assets"))).filter((name) => !needed.has(name));
    await Promise.all(old.map((name) => rm(join(CONSOLE_FILES, "assets", name), { force: true })));
  } finally {
    await rm(outDir, { recursive: true, force: true });
  }
}

/** A runtime holds on to the directory that it was given: it is filled anew, and never replaced. */
export async function makeConsoleDirectory(): Promise<void> {
  if (!IS_BUILT) await mkdir(CONSOLE_FILES, { recursive: true });
}

async function isFresh(): Promise<boolean> {
  const page = await stat(PAGE).catch(() => null);
  if (!page) return false;
  const entries = await readdir(SOURCES, { recursive: true });
  const sources = entries.filter((path) => path !== "dist" && !path.startsWith(`dist${sep}`));
  const read = [...sources.map((path) => join(SOURCES, path)), join(ROOT, "package-lock.json")];
  const changes = await Promise.all(read.map(async (path) => (await stat(path)).mtimeMs));
  return Math.max(...changes) <= page.mtimeMs;
}
