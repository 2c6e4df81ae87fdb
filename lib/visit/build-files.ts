/** Tells the files of a build from pages and API calls. Only a file may be asked of a second version. */

import type { Answer } from "../proxy/transport.ts";
import type { Visit } from "./visit.ts";

const CODE = /\.([cm]?js|css|wasm)$/i;
/** Downloads such as `.pdf` and `.zip` are missing, because a link to one may work only once. */
const MEDIA = /\.(map|woff2?|[ot]tf|eot|svg|png|jpe?g|gif|webp|avif|ico|webmanifest)$/i;
/** Frameworks keep files of any type in these folders. Elsewhere, a name such as `/orders/7.json` is an API call. */
const BUILD_FOLDER = /\/(_next\/(static|data)|_app\/immutable|_nuxt|_astro|_framework|page-data)\//;
/** Such as `/assets/prices-Bx3k9aQz.json` and `/data/prices.3f9c2ab1.json`. */
const HASHED_DATA = /^\/(assets|static)\/.*\w[-.]\w+\.\w+$|\.[0-9a-f]{8,32}\.json$/;
/** Has an extension, and is no page. */
const OTHER_TYPE = /\.(?!html?$)\w+$/i;

/** A browser opens the address as a page, whatever its name is. */
export function isNavigation({ headers }: Visit): boolean {
  const destination = headers.get("sec-fetch-dest");
  // Browsers send that header only over HTTPS.
  if (destination === null) return headers.get("accept")?.startsWith("text/html,application/xhtml") ?? false;
  return destination === "document" || destination.endsWith("frame");
}

export function isBuildFile(visit: Visit): boolean {
  const { method, path, headers } = visit;
  if (method !== "GET" && method !== "HEAD") return false;
  const isData = OTHER_TYPE.test(path) && (BUILD_FOLDER.test(path) || HASHED_DATA.test(path));
  return (isData || CODE.test(path) || MEDIA.test(path)) && !isNavigation(visit) && headers.get("upgrade") === null;
}

/** A page may do without a picture, but not without its scripts and styles. */
export function isCode({ path }: Visit): boolean {
  return CODE.test(path);
}

export function isHtml({ status, headers }: Answer): boolean {
  return status === 200 && /^text\/html/i.test(headers.get("content-type") ?? "");
}

/** A single-page server answers with its `index.html`, and a bucket that strangers may not list with 403 in XML. */
export function lacksFile(answer: Answer): boolean {
  const { status, headers } = answer;
  return status === 404 || isHtml(answer) || (status === 403 && headers.get("content-type") === "application/xml");
}

export function hasFile(answer: Answer): boolean {
  return [200, 206, 304].includes(answer.status) && !lacksFile(answer);
}
