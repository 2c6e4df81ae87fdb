/** Schemas for the hosts and the path prefixes of a site. */
import { z } from "zod";
import { asciiHost, isHostName } from "../../base/input/http-schemas.ts";
import { asName, tidied } from "../../base/input/text-fields.ts";

/** Returns what was expected instead, or null for a valid host. */
function siteHostFault(host: string): string | null {
  const name = host.replace(/^\*\./, "");
  if (/[\s,;]/.test(name)) return "one host name for each entry of the list";
  if (/[/?#]/.test(name)) return "a host name without a path. Use paths to send a prefix to another service";
  if (/^(localhost|[\d.]+|\[.*\])(:\d+)?$/.test(name))
    return "a name such as www.shop.example or shop.localhost, because the API answers at IP addresses and at localhost";
  if (/:\d+$/.test(name)) return "a host name without a port, because a site answers on every port that reaches it";
  if (/^\.|\*|%2a/i.test(name)) return "a wildcard only as the whole first label, as in *.shop.example";
  return isHostName(name) ? null : "a host name such as www.shop.example";
}

function expecting(fault: (text: string) => string | null): (text: string, context: z.RefinementCtx) => void {
  return (text, context) => {
    const message = fault(text);
    if (message !== null) context.addIssue({ code: "custom", message });
  };
}

export const siteHostSchema = tidied(asName(z.string())).overwrite(asciiHost).superRefine(expecting(siteHostFault));

const NOT_IN_PREFIX = /[?#*\\]|\/\/|(^|\/)(\.|%2e){1,2}(\/|$)/i;

/** Turns `api`, `/api/` and `/api/*` into `/api`, and encodes the path as browsers do. */
function plainPrefix(written: string): string {
  const path = written.replace(/^\/?/, "/").replace(/\/\*{0,2}$/, "");
  return path === "" || NOT_IN_PREFIX.test(path) ? path : new URL(path, "http://site").pathname;
}

function prefixFault(prefix: string): string | null {
  if (prefix === "") return "a prefix such as /api. The site's own service already gets all other paths";
  return NOT_IN_PREFIX.test(prefix) ? "a plain path such as /api, without a host, a query, a pattern or dots" : null;
}

export const prefixSchema = tidied(asName(z.string()))
  .max(256)
  .overwrite(plainPrefix)
  .superRefine(expecting(prefixFault));
