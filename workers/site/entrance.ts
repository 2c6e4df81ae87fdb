/** The answers that a site gives instead of its application: redirects, and the page during maintenance. */
import { PASS_NAME } from "../../hub-core/services/store/feed.ts";
import { REQUEST_ID_HEADER } from "../../lib/http/request-id.ts";
import { Page, plainPage } from "../../lib/visit/pages.ts";
import type { Visit } from "../../lib/visit/visit.ts";
import type { ServedSite } from "./catalog.ts";

const PASS_COOKIE = new RegExp(`(?:^|[;,] *)${PASS_NAME}=(\\w+)`);
const PASS_PARAMETER = new RegExp(`[?&]${PASS_NAME}=(\\w+)`);

/** Null if the request may reach the application. */
export function turnedAway(visit: Visit, { name, redirect_to, https_only, pass, downPage }: ServedSite): Page | null {
  const { scheme, authority, host, path, search } = visit;
  if (redirect_to) return moved(visit, new URL(redirect_to).href.replace(/\/$/, "") + path + search);
  // A public site may have a second name for trials on a local planet, which has no certificate.
  const isTrial = https_only && host.endsWith(".localhost") && !name.endsWith(".localhost");
  if (https_only && scheme === "http" && !isTrial)
    return moved(visit, `https://${authority.replace(/:\d*$/, "")}${path}${search}`);
  if (!pass) return null;
  if (isSame(pass, PASS_PARAMETER.exec(search)?.[1]))
    // The redirect keeps the secret out of the application's logs and of `Referer`.
    return new Page(307, {
      location: `${scheme}://${authority}${path}${search.replace(PASS_PARAMETER, "").replace(/^&/, "?")}`,
      "set-cookie": `${PASS_NAME}=${pass}; Path=/; HttpOnly; ${scheme === "https" ? "Secure; SameSite=None" : "SameSite=Lax"}`,
      "cache-control": "no-store",
    });
  return isSame(pass, PASS_COOKIE.exec(visit.headers.get("cookie") ?? "")?.[1])
    ? null
    : plainPage(503, visit.id, downPage);
}

/** After 301, a client may repeat a POST as a GET. Without a lifetime, browsers would keep a mistaken redirect for ever. */
function moved({ method, id }: Visit, location: string): Page {
  const status = method === "GET" || method === "HEAD" ? 301 : 308;
  return new Page(status, { location, "cache-control": "max-age=3600", [REQUEST_ID_HEADER]: id });
}

/** Takes the same time wherever the texts differ. */
function isSame(secret: string, given = ""): boolean {
  let difference = secret.length ^ given.length;
  for (let at = 0; at < secret.length; at++) difference |= secret.charCodeAt(at) ^ given.charCodeAt(at);
  return difference === 0;
}
