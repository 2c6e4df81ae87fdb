/** The direct path of `GET /api/flags/{key}`, which a user's Worker calls for its first visitor. */
import type { Awaitable } from "../../../base/awaitable.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { FLAG_PERMISSION, FLAG_ROUTE, readFlag } from "../../handlers/keys/read-flag.ts";
import { keyFault } from "../../handlers/keys/state/key-rules.ts";
import { DirectCall, type ReceivedRequest } from "./direct-call.ts";
import { needsScreening, serveRead } from "./read.ts";

/** Matches a key that every parser decodes alike, because it escapes only printable ASCII other than `%`. */
const PLAIN_KEY = /^\/api\/flags\/((?:[\w:@~./-]|%(?!25)[2-7][\dA-F])+)$/;
const FLAG = { route: FLAG_ROUTE, permission: FLAG_PERMISSION, run: readFlag, toJson: JSON.stringify };

export function directFlag(
  { head, target: { pathname } }: ReceivedRequest,
  env: EdgeBindings,
): Awaitable<Response> | null {
  const written = PLAIN_KEY.exec(pathname)?.[1];
  if (written === undefined || head.method !== "GET" || needsScreening(head)) return null;
  const key = decodeURIComponent(written);
  return keyFault(key) === null ? serveRead(FLAG, new DirectCall(env, head, decodeURI(pathname)), key) : null;
}
