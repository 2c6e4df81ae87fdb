import { type Problem, type Refusal, refused } from "../../../../../hub-core/base/problem.ts";
import type { RestoredGroup, RestoreOptions } from "./schemas.ts";

const EXAMPLES = 5;

/** The error for a restore that would overwrite something. `subject` begins the message: "Group global has keys". */
export function notEmpty(subject: string, names: readonly string[], extra: NonNullable<Problem["extra"]>): Refusal {
  const more = names.length > EXAMPLES ? ` and ${names.length - EXAMPLES} more` : "";
  const detail = `${subject} that differ from the backup (${names.slice(0, EXAMPLES).join(", ")}${more}), so nothing was written. Restore into an empty federation, or overwrite this one with mpreg restore --replace everything, or ?replace=everything in the API.`;
  return refused(409, "not_empty", detail, extra);
}

/** The part of a check's answer that names what `replace` would overwrite or delete. */
export function lostPart(
  names: readonly string[],
  { check, replace }: Pick<RestoreOptions, "check" | "replace">,
): Pick<RestoredGroup, "lost"> {
  return check && replace ? { lost: { count: names.length, names: names.slice(0, EXAMPLES) } } : {};
}
