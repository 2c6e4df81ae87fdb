/** The backup file format: one JSON document per line, so that only one group or page is in memory at a time. */
import { createReadStream } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { z } from "zod";
import { parseJson } from "../../../hub-core/base/json/parse-json.ts";
import { splitLines } from "../../base/runtime/lines.ts";
import { type BackupDocument, Contents, readDocument, type Summary } from "./documents.ts";
import { Seal, type Secret, sealSchema, sealWith } from "./seal.ts";

export class BadBackup extends Error {}

const sealedHeader = z.object({ format: z.literal("mpreg-backup-sealed"), version: z.literal(1), seal: sealSchema });

/** Writes to a temporary file and renames it when complete, so that an interrupted run leaves no partial backup. */
export class BackupWriter {
  readonly #path: string;
  readonly #file: FileHandle;
  readonly #seal: Seal | null;
  #lines = 0;

  private constructor(path: string, file: FileHandle, seal: Seal | null) {
    this.#path = path;
    this.#file = file;
    this.#seal = seal;
  }

  /** A null `secret` writes the file unencrypted. */
  static async create(path: string, secret: Secret | null): Promise<BackupWriter> {
    const file = await open(unfinished(path), "w", 0o600);
    if (secret === null) return new BackupWriter(path, file, null);
    const seal = sealWith(secret);
    await file.write(`${JSON.stringify({ format: "mpreg-backup-sealed", version: 1, seal })}\n`);
    return new BackupWriter(path, file, new Seal(seal, secret));
  }

  async add(document: unknown, isLast: boolean): Promise<void> {
    const text = JSON.stringify(document);
    this.#lines += 1;
    await this.#file.write(`${this.#seal ? this.#seal.close(text, this.#lines, isLast) : text}\n`);
  }

  async finish(path = this.#path): Promise<void> {
    await this.#file.sync();
    await this.#file.close();
    await rename(unfinished(this.#path), path);
  }

  async abandon(): Promise<void> {
    await this.#file.close();
    await rm(unfinished(this.#path), { force: true });
  }
}

export const unfinished = (path: string): string => `${path}.unfinished`;

/** Yields the documents in order. Throws `BadBackup` if the file is corrupt or was modified. */
export async function* readBackup(path: string, secret: Secret | null): AsyncGenerator<BackupDocument> {
  let seal: Seal | null = null;
  let number = 0;
  for await (const { line, isLast } of linesOf(path)) {
    if (number === 0 && seal === null && line.startsWith('{"format":"mpreg-backup-sealed"')) {
      seal = sealOf(line, secret, path);
      if (isLast) throw new BadBackup(`${path} is truncated: it contains only a header`);
      continue;
    }
    number += 1;
    const text = seal === null ? line : seal.open(line, number, isLast);
    if (text === null)
      throw new BadBackup(`${path}: wrong key, or the file was modified or truncated (line ${number})`);
    const document = readDocument(text);
    if (typeof document === "string") throw new BadBackup(`${path}, line ${number}: ${document}`);
    yield document;
  }
  if (number === 0) throw new BadBackup(`${path} is empty`);
}

/** Reads the whole file. Throws `BadBackup` unless it contains every group and page exactly once. */
export async function inspect(path: string, secret: Secret | null): Promise<Summary> {
  const contents = new Contents();
  for await (const document of readBackup(path, secret)) {
    const fault = contents.add(document);
    if (fault !== null) throw new BadBackup(`${path} ${fault}`);
  }
  const summary = contents.summary() as Summary;
  if (summary.missing.length === 0) return summary;
  throw new BadBackup(`${path} is incomplete: ${summary.missing.join(", ")} of ${summary.federation} is missing`);
}

function sealOf(line: string, secret: Secret | null, path: string): Seal {
  const header = sealedHeader.safeParse(parseJson(line));
  if (!header.success)
    throw new BadBackup(
      `${path}: the header is modified, truncated, or from another version of mpreg. Use the version that wrote it`,
    );
  const { seal } = header.data;
  const fits = secret !== null && "passphrase" in secret === (seal.key.from === "passphrase");
  if (fits) return new Seal(seal, secret);
  const option = seal.key.from === "passphrase" ? "--passphrase-env NAME" : "--key-file FILE";
  throw new BadBackup(`the backup is encrypted with a ${seal.key.from}: give it with ${option}`);
}

/** Editors and terminals change line ends, and add blank lines or a byte order mark. No document contains a raw CR. */
async function* linesOf(path: string): AsyncGenerator<{ readonly line: string; readonly isLast: boolean }> {
  let held: string | null = null;
  for await (const text of splitLines(createReadStream(path))) {
    for (const line of text.split("\r").flatMap((each) => each.trim() || [])) {
      if (held !== null) yield { line: held, isLast: false };
      held = line;
    }
  }
  if (held !== null) yield { line: held, isLast: true };
}
