/** Reads for a guard or a hint. A hint is left out if its read fails, but a guard counts that failure as a loss. */
import type { BodyOf } from "../../../client/typed.ts";
import { unknownEffect } from "../../../lib/losses.ts";
import { type ApiCall, call, callOk, problemError, problemIn, type Target } from "../../base/api.ts";
import { CommandError, messageOf } from "../../base/errors.ts";
import { claimsOf } from "../../base/token-claims.ts";
import { suggestion } from "../parse-name.ts";

export const LOOK_UP_WITHIN_MS = 4_000;

/** The statuses with which an edge says that nothing can have the requested name. */
const ABSENT = [400, 404, 410, 422];

/** For hints. Returns undefined if the edge refuses the call, or does not answer in time. */
export function lookUp<R>(target: Target, made: ApiCall<R>, hub?: string): Promise<BodyOf<R> | undefined> {
  return mustRead(target, made, hub).catch(() => undefined);
}

/** For guards, within `orUnknown`. Throws if the edge refuses the call, or does not answer in time. */
export function mustRead<R>(target: Target, made: ApiCall<R>, hub?: string): Promise<BodyOf<R>> {
  return callOk(target, made, { hub, timeoutMs: LOOK_UP_WITHIN_MS });
}

/** As `mustRead`, but returns undefined if the item that the call names does not exist. */
export async function readIfPresent<R>(target: Target, made: ApiCall<R>): Promise<BodyOf<R> | undefined> {
  const answer = await call(target, made, { timeoutMs: LOOK_UP_WITHIN_MS });
  if (answer.ok) return answer.body;
  if (ABSENT.includes(answer.status)) return undefined;
  throw problemError(answer);
}

/** Returns the losses that were found, or else one loss that says why they are unknown. */
export function orUnknown(losses: Promise<string[]>): Promise<string[]> {
  return losses.catch(unknownLosses);
}

/** The loss for a read that has failed. An invalid token is thrown, because the change would fail for it too. */
export function unknownLosses(error: unknown): string[] {
  if (problemIn(error).status === 401) throw error;
  return [unknownEffect(messageOf(error).split("\n")[0])];
}

/** False for an agent's token, which reads only clusters. The audit log would list each refused look-up. */
export function mayView(target: Target): boolean {
  return !hasOnlyRole(target, "agent");
}

/** Throws instead of a read that the edge would refuse. */
export function mustView(target: Target): void {
  if (!mayView(target)) throw new CommandError("an agent's token may not read it");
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
