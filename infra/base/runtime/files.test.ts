import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeDirectory, readJson, readText, UnusablePath, useStateDirectory, writeWhole } from "./files.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-files-"));
  await writeFile(join(directory, "file"), "{ torn");
});
afterAll(() => rm(directory, { recursive: true }));

async function refusal(work: Promise<unknown>): Promise<string> {
  const error: unknown = await work.catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UnusablePath);
  return (error as UnusablePath).message;
}

test("a directory is made with all that is missing above it, by several at once", async () => {
  const path = join(directory, "a/b/c");
  await Promise.all([makeDirectory(path), makeDirectory(path), makeDirectory(join(path, "d"))]);
  expect((await stat(join(path, "d"))).isDirectory()).toBe(true);
});

test("a file in the way is named", async () => {
  const file = join(directory, "file");
  for (const path of [file, join(file, "below")]) {
    expect(await refusal(useStateDirectory(path))).toBe(
      `the directory ${path} cannot be used: ${file} is a file: name another with --state-dir`,
    );
  }
});

test.runIf(process.platform === "linux")(
  "where a file system takes no directories, that is said, at once",
  async () => {
    expect(await refusal(useStateDirectory("/proc/nope/state"))).toContain("does not allow new directories");
    expect(await refusal(useStateDirectory("/sys/nope"))).toContain("cannot be made");
  },
);

// Nothing is forbidden to root.
test.skipIf(process.getuid?.() === 0)("a directory that may not be written in is refused", async () => {
  const locked = join(directory, "locked");
  await makeDirectory(locked);
  await chmod(locked, 0o500);
  expect(await refusal(useStateDirectory(locked))).toContain("permission denied");
  await chmod(locked, 0o700);
});

test("a file that is not there, a directory in its place and torn JSON are told in words", async () => {
  expect(await refusal(readText(join(directory, "none")))).toBe(`there is no file ${join(directory, "none")}`);
  expect(await refusal(readText(directory))).toContain("is a directory, not a file");
  expect(await refusal(readJson(join(directory, "file")))).toContain("is not JSON");
  expect(await readJson(join(directory, "file/none"))).toBeNull();
});

test("a file that cannot be written is named and stays as it was; one that would not change is not written", async () => {
  const file = join(directory, "kept");
  await writeWhole(file, "before");
  const { ino } = await stat(file);
  await writeWhole(file, Buffer.from("before"));
  expect((await stat(file)).ino).toBe(ino);
  // Block the path of the temporary file.
  await mkdir(`${file}.${process.pid}.tmp`);
  expect(await refusal(writeWhole(file, "after"))).toContain(`${file} cannot be written: `);
  expect(await readText(file)).toBe("before");
});

test("an endless stream is refused at the limit for text files", async () => {
  const endless: Readable = new Readable({ read: () => endless.push(Buffer.alloc(1_048_576, "a")) });
  expect(await refusal(readText("input", endless))).toBe("input: the text exceeds the limit of 16777216 bytes");
});

test("a state directory hides itself from git, unless it is a folder with the user's own files", async () => {
  const fresh = join(directory, "fresh");
  const earlier = join(directory, ".mpreg");
  const own = join(directory, "own");
  for (const path of [earlier, own]) await mkdir(join(path, "content"), { recursive: true });
  for (const path of [fresh, fresh, earlier, own]) await useStateDirectory(path);
  for (const path of [fresh, earlier]) expect(await readFile(join(path, ".gitignore"), "utf8")).toBe("*\n");
  expect(await readdir(own)).toEqual(["content"]);
});
