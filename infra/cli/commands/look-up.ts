/** Reads for a guard or a hint. Such a read must neither fail its command nor delay it for long. */
import type { BodyOf } from "../../../client/typed.ts";
import { type ApiCall, callOk, problemIn, type Target } from "../../base/api.ts";
import { CommandError } from "../../base/errors.ts";
import { claimsOf } from "../../base/token-claims.ts";
import { suggestion } from "../parse-name.ts";

export const LOOK_UP_WITHIN_MS = 4_000;

/** Returns undefined if the edge refuses the call, or does not answer in time. */
export function lookUp<R>(target: Target, made: ApiCall<R>, hub?: string): Promise<BodyOf<R> | undefined> {
  return callOk(target, made, { hub, timeoutMs: LOOK_UP_WITHIN_MS }).catch(() => undefined);
}

/** False for an agent's token, which reads only clusters. The audit log would list each refused look-up. */
export function mayView(target: Target): boolean {
  return !hasOnlyRole(target, "agent");
}

export function hasOnlyRole({ token }: Target, role: "agent" | "viewer"): boolean {
  return String(claimsOf(token ?? "")?.roles) === role;
}

/** Returns a text such as " (did you mean checkout?)", or an empty one. */
export async function similarService(target: Target, typed: string): Promise<string> {
  if (!mayView(target)) return "";
  const page = await lookUp(target, ({ api }) => api.services.$get({ query: { limit: "1000" } }));
  const names = page?.services.map(({ name }) => name) ?? [];
  return names.includes(typed) ? "" : suggestion(typed, names);
}

/** Adds a line to a refusal with one of these codes. `hint` is called only then, because it may need look-ups. */
export async function withHint<T>(
  answer: Promise<T>,
  codes: readonly string[],
  hint: () => Promise<string | undefined> | string | undefined,
): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!(error instanceof CommandError) || !codes.includes(problemIn(error).code ?? "")) throw error;
    const line = await hint();
    throw line ? new CommandError(`${error.message}\n  ${line}`, error.exitCode, error.body) : error;
  }
}
