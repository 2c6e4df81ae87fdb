/** File helpers that report problems with user-supplied paths as one-line messages. */
import { createReadStream } from "node:fs";
import { access, chmod, constants, mkdir, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import type { Readable } from "node:stream";
import { decodeText } from "../../../hub-core/base/input/decode-text.ts";
import { messageOf } from "../errors.ts";

/** An error that the user can fix. It is printed without a stack trace. */
export class UnusablePath extends Error {}

const REASONS: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EPERM: "not permitted",
  EROFS: "the file system is read-only",
  ENOSPC: "no space is left",
  ENOENT: "the file system does not allow new directories there",
  ENOTDIR: "a part of its path is a file",
  ELOOP: "its symbolic links form a loop",
  ENAMETOOLONG: "its name is too long",
};

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}

function reasonOf(error: unknown): string {
  return REASONS[codeOf(error)] ?? messageOf(error);
}

/**
 * Creates parents one by one, because Node's recursive mkdir loops forever under /proc. `advice` is appended to errors.
 */
export async function makeDirectory(path: string, advice = ""): Promise<void> {
  const refuse = (reason: string): UnusablePath => new UnusablePath(`the directory ${path} ${reason}${advice}`);
  const missing: string[] = [];
  for (let at = resolve(path); ; at = dirname(at)) {
    const found = await kindOf(at).catch((error: unknown) => {
      throw refuse(`cannot be used: ${at}: ${reasonOf(error)}`);
    });
    if (found === "file") throw refuse(`cannot be used: ${at} is a file`);
    if (found === "directory" || at === dirname(at)) break;
    missing.push(at);
  }
  for (const next of missing.reverse()) {
    try {
      await mkdir(next, { mode: 0o700 });
    } catch (error) {
      // Another process may have created it concurrently.
      if (codeOf(error) !== "EEXIST") throw refuse(`cannot be made: ${reasonOf(error)}`);
    }
  }
}

async function kindOf(path: string): Promise<"file" | "directory" | "nothing"> {
  try {
    return (await stat(path)).isDirectory() ? "directory" : "file";
  } catch (error) {
    // ENOTDIR means that an ancestor is a file, which the caller finds when it walks up.
    if (["ENOENT", "ENOTDIR"].includes(codeOf(error))) return "nothing";
    throw error;
  }
}

/** Creates the state directory if necessary, checks that it is writable, and hides its keys from git. */
export async function useStateDirectory(stateDir: string): Promise<void> {
  const advice = ": name another with --state-dir";
  await makeDirectory(stateDir, advice);
  try {
    await access(stateDir, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    throw new UnusablePath(`the directory ${stateDir} cannot be used: ${reasonOf(error)}${advice}`);
  }
  await hideFromGit(resolve(stateDir));
}

/** `--state-dir` may also name a folder with the user's own files, which must stay visible. */
async function hideFromGit(stateDir: string): Promise<void> {
  const isOurs = basename(stateDir) === ".mpreg" || (stateDir !== resolve() && (await readdir(stateDir)).length === 0);
  // The file may exist, and a full disk must not stop a server.
  if (isOurs) await writeFile(join(stateDir, ".gitignore"), "*\n", { flag: "wx" }).catch(() => null);
}

/** Stops at a wrong file, such as a disk image or an endless device, before it fills the memory. */
export const MAX_TEXT_BYTES = 16 * 1_024 * 1_024;

/** Reads a user's text file, or a stream that is called `file`, in any encoding that `decodeText` supports. */
export async function readText(file: string, stream: Readable = createReadStream(file)): Promise<string> {
  const parts: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const part of stream as AsyncIterable<Buffer>) {
      bytes += part.length;
      if (bytes > MAX_TEXT_BYTES) break;
      parts.push(part);
    }
  } catch (error) {
    throw unreadable(file, error);
  }
  if (bytes > MAX_TEXT_BYTES) throw new UnusablePath(`${file}: the text exceeds the limit of ${MAX_TEXT_BYTES} bytes`);
  const decoded = decodeText(Buffer.concat(parts));
  if (decoded.ok) return decoded.text;
  throw new UnusablePath(`${file}: ${decoded.reason}`);
}

export function unreadable(file: string, error: unknown): UnusablePath {
  const code = codeOf(error);
  if (code === "ENOENT" || code === "ENOTDIR") return new UnusablePath(`there is no file ${file}`);
  if (code === "EISDIR") return new UnusablePath(`${file} is a directory, not a file`);
  return new UnusablePath(`${file} cannot be read: ${reasonOf(error)}`);
}

/** Checks that `file` can be written, so that long work does not fail at the end. */
export async function refuseUnwritable(file: string): Promise<void> {
  if ((await kindOf(file).catch(() => "nothing")) === "directory")
    throw new UnusablePath(`${file} is a directory: name a file in it`);
  const directory = dirname(resolve(file));
  try {
    if ((await kindOf(directory)) !== "directory") throw new UnusablePath(`there is no directory ${directory}`);
    await access(directory, constants.W_OK | constants.X_OK);
  } catch (error) {
    throw error instanceof UnusablePath ? error : new UnusablePath(`${file} cannot be written: ${reasonOf(error)}`);
  }
}

/** Reads one of our own JSON files. Returns null if it does not exist. */
export async function readJson<T>(file: string): Promise<T | null> {
  let text: string;
  try {
    text = await readFile(file, "utf8");
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes(codeOf(error))) return null;
    throw new UnusablePath(`${file} cannot be read: ${reasonOf(error)}`);
  }
  try {
    return JSON.parse(text) as T;
  } catch {
    throw new UnusablePath(`${file} is not JSON: remove it, or name another directory with --state-dir`);
  }
}

/** Reads a file that is written again at each start or stop. A power failure can truncate it, which is harmless. */
export function readDisposableJson<T>(file: string): Promise<T | null> {
  return readJson<T>(file).catch(() => null);
}

/** Writes atomically and with owner-only permissions, because these files contain keys. */
export async function writeJson(file: string, value: unknown): Promise<void> {
  await makeDirectory(dirname(file));
  await writeWhole(file, `${JSON.stringify(value, null, 2)}\n`);
}

/** Writes atomically. An unchanged file is skipped, so that this also succeeds on a full disk. */
export async function writeWhole(file: string, content: string | Uint8Array): Promise<void> {
  const present = await readFile(file).catch(() => null);
  if (present?.equals(Buffer.from(content))) return;
  const draft = `${file}.${process.pid}.tmp`;
  try {
    await writeFile(draft, content, { mode: 0o600 });
    await chmod(draft, 0o600);
    await rename(draft, file);
  } catch (error) {
    await rm(draft, { force: true }).catch(() => undefined);
    throw new UnusablePath(`${file} cannot be written: ${reasonOf(error)}`);
  }
}
