/** `mpreg state watch`: a line for each change of a strong key. */

import type { KeyEvent, Merged } from "../../../../client/answers.ts";
import { usageError } from "../../../base/errors.ts";
import { followed } from "../../event-stream.ts";
import { printLine } from "../../output.ts";
import { wholeNumber } from "../../parse-number.ts";
import { resolveTarget, type TargetOptions } from "../../target.ts";
import { scopeOf, shortValue } from "../values.ts";

export interface WatchOptions extends TargetOptions {
  readonly scope?: string;
  readonly since?: string;
}

type Change = Merged<KeyEvent>;

/** Runs until the process is stopped or the watch falls behind the retained history. */
export async function watchKeys(prefix: string, options: WatchOptions): Promise<void> {
  const since = options.since === undefined ? undefined : revisionOf(options.since);
  const target = await resolveTarget(options, "viewer");
  const scope = await scopeOf(target, options.scope);
  const changes = followed(options, { kinds: ["state"], prefix, ...(scope && { scope }), ...(since && { since }) });
  for await (const { kind: _, ...data } of changes) printLine(options.json, data, () => changeLine(data as Change));
}

function revisionOf(typed: string): string {
  if (/^\s*\d+\s*$/.test(typed)) return String(wholeNumber(typed, "--since"));
  throw usageError(`--since ${typed}: expected a revision, as state get prints it. It is a whole number, not a time`);
}

function changeLine({ type, key, value, revision }: Change): string {
  return type === "delete" ? `${revision} delete ${key}` : `${revision} put ${key} ${shortValue(value)}`;
}
