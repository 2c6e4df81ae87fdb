/** Tells a command's earlier output, which it may replace, from an unrelated file of the same name. */
import { open, stat } from "node:fs/promises";
import { type Consent, guard } from "./guard.ts";

const HEAD_BYTES = 4_096;

/** `kind` names the output, such as "a backup". `mark` matches the beginning of such a file. */
export async function guardOverwrite(file: string, kind: string, mark: RegExp, consent: Consent): Promise<void> {
  const found = await stat(file).catch(() => null);
  // Reading a device or a pipe could block, and writing to one loses nothing.
  if (!found?.isFile() || found.size === 0 || mark.test(await headOf(file).catch(() => ""))) return;
  await guard([`${file} is not ${kind}, and would be overwritten`], consent, "Name another file");
}

async function headOf(file: string): Promise<string> {
  const handle = await open(file);
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEAD_BYTES)).finally(() => handle.close());
  return buffer.toString("utf8", 0, bytesRead);
}
