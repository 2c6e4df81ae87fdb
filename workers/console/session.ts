/** Whose token this is, and what it may do. It is kept for this tab alone, and leaves it only in a header. */
import { computed, signal } from "@preact/signals";
import type { InferResponseType } from "hono/client";
import { coversKey } from "../../hub-core/common/namespaces.ts";
import type { ProblemBody } from "../http/index.ts";
import type { api } from "./api.ts";
import { BASE_PATH } from "./base-path.ts";

type Session = InferResponseType<typeof api.session.$get, 200>;
export type Role = Session["role"];

/** One reverse proxy may serve several federations, and none of them may receive the token of another. */
const KEY = `mpreg-token${BASE_PATH}`;
const ROLES: readonly Role[] = ["viewer", "operator", "admin"];

export const token = signal(sessionStorage.getItem(KEY));
/** Null until the edge has said who this is. */
export const session = signal<Session | null>(null);
/** Why the last token was refused. */
export const refusal = signal<ProblemBody | null>(null);

const rank = computed(() => (session.value ? ROLES.indexOf(session.value.role) : -1));

/** Of the federation as a whole, which is more than a token that is limited to namespaces may. What somebody may not do is not shown. */
export function may(role: Role): boolean {
  return rank.value >= ROLES.indexOf(role) && session.value?.namespaces === null;
}

/** A key; without one: something in a namespace of theirs. */
export function mayWrite(key?: string): boolean {
  const limit = session.value?.namespaces ?? null;
  return rank.value >= ROLES.indexOf("operator") && (key === undefined || coversKey(limit, key));
}

export function enter(given: string): void {
  sessionStorage.setItem(KEY, given);
  refusal.value = null;
  token.value = given;
}

export function leave(why: ProblemBody | null = null): void {
  sessionStorage.removeItem(KEY);
  refusal.value = why;
  token.value = null;
  session.value = null;
}

/** `#token=…`, as `mpreg console` prints it: a fragment stays in the browser, and from here on out of its history. */
export function takeTokenFromAddress(): void {
  // Where the page is open already, such a link loads nothing.
  addEventListener("hashchange", takeToken);
  takeToken();
}

function takeToken(): void {
  const given = new URLSearchParams(location.hash.slice(1)).get("token");
  if (given === null) return;
  history.replaceState(null, "", location.pathname + location.search);
  enter(given);
}
