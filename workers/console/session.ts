/** The user's token and permissions. The token is stored per tab and sent only in the Authorization header. */
import { computed, signal } from "@preact/signals";
import type { InferResponseType } from "hono/client";
import { decodeJwt } from "jose";
import { coversKey } from "../../hub-core/base/namespaces.ts";
import type { api } from "./api.ts";
import { BASE_PATH } from "./base-path.ts";

type Session = InferResponseType<typeof api.session.$get, 200>;
export type Role = Session["role"];

/** The storage key includes the base path, so that federations behind one reverse proxy do not share tokens. */
const KEY = `mpreg-token${BASE_PATH}`;
const REFRESH_KEY = `mpreg-refresh-token${BASE_PATH}`;
const ROLES: readonly Role[] = ["viewer", "operator", "admin"];

export const token = signal(sessionStorage.getItem(KEY));
/** Changes with each sign-in and sign-out, but not when a token is renewed. */
export const visit = signal(0);
/** Null until the edge has verified the token. */
export const session = signal<Session | null>(null);
/** Why the last token was refused. */
export const refusal = signal<string | null>(null);

const rank = computed(() => (session.value ? ROLES.indexOf(session.value.role) : -1));

/** Whether the user has `role` without a namespace limit. Views hide actions that the user may not perform. */
export function may(role: Role): boolean {
  return rank.value >= ROLES.indexOf(role) && session.value?.namespaces === null;
}

/** Whether the user may write `key`, or any key at all if it is omitted. */
export function mayWrite(key?: string): boolean {
  const limit = session.value?.namespaces ?? null;
  return rank.value >= ROLES.indexOf("operator") && (key === undefined || coversKey(limit, key));
}

export interface Credentials {
  readonly token: string;
  /** Renews the token at the identity provider. */
  readonly refreshToken?: string | undefined;
}

export function refreshToken(): string | null {
  return sessionStorage.getItem(REFRESH_KEY);
}

/** Replaces the token of the same user. */
export function keep(given: Credentials): void {
  sessionStorage.setItem(KEY, given.token);
  if (given.refreshToken === undefined) sessionStorage.removeItem(REFRESH_KEY);
  else sessionStorage.setItem(REFRESH_KEY, given.refreshToken);
  token.value = given.token;
}

export function enter(given: Credentials): void {
  keep(given);
  refusal.value = null;
  session.value = null;
  visit.value++;
}

export function leave(why: string | null = null): void {
  sessionStorage.removeItem(KEY);
  sessionStorage.removeItem(REFRESH_KEY);
  refusal.value = why;
  token.value = null;
  session.value = null;
  visit.value++;
}

/** The user's name, for display only. A provider's `sub` is an opaque id. */
export function userName(): string {
  const subject = session.value?.subject || "anonymous";
  try {
    const { email, preferred_username } = decodeJwt(token.value ?? "");
    return String(email ?? preferred_username ?? subject);
  } catch {
    return subject;
  }
}

/** Signs in from the `#token=…` fragment that `mpreg console` prints, and removes it from the browser history. */
export function takeTokenFromAddress(): void {
  // In an already open tab, such a link changes only the fragment and does not reload.
  addEventListener("hashchange", takeToken);
  takeToken();
}

function takeToken(): void {
  const given = new URLSearchParams(location.hash.slice(1)).get("token");
  if (given === null) return;
  history.replaceState(null, "", location.pathname + location.search);
  enter({ token: given });
}
