/** Converts validation errors to a 400 problem that lists each invalid field. */
import type { Context } from "hono";
import type { ZodError } from "zod";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { invalid } from "../../../../lib/http/problem.ts";
import { sendProblem } from "./problem.ts";

export function invalidInput(target: string, error: ZodError): Problem {
  return invalid(error.issues.map(({ path, message }) => ({ path: pathOf(target, path), message: told(message) })));
}

/** The validation hook of every route. Invalid input never reaches a handler. */
export function refuseInvalid(
  result: { target: string } & ({ success: true } | { success: false; error: ZodError }),
  c: Context,
): Response | undefined {
  return result.success ? undefined : sendProblem(c, invalidInput(result.target, result.error));
}

/** Shortens zod's message for a missing field. */
function told(message: string): string {
  return message.endsWith("received undefined") ? "is missing" : message;
}

/** Formats a field path. Body paths have no prefix (`services[0].name`), but others do (`query.lat`). */
function pathOf(target: string, path: readonly PropertyKey[]): string {
  let text = target === "json" ? "" : target;
  for (const key of path) text += typeof key === "number" ? `[${key}]` : text === "" ? String(key) : `.${String(key)}`;
  return text === "" ? "body" : text;
}
