/** Schemas for the parts of HTTP requests that users declare. Files and the API share them. */
import { z } from "zod";

const MAX_HOST_LENGTH = 253;
const LABEL = /^(?!-)[a-z0-9_-]{1,63}(?<!-)$/;

/** Returns a host as browsers send it: in lower case and ASCII. Text that is more than a host is returned unchanged. */
function asciiHost(written: string): string {
  const bare = written.replace(/^https?:\/\//i, "").replace(/\/$/, "");
  const [, wildcard = "", name = "", port = ""] = /^(\*\.)?([^/?#@\\]*?)(:\d+)?$/.exec(bare) ?? [];
  if (name.endsWith(":") || !URL.canParse(`http://${name}:1`)) return written;
  return wildcard + new URL(`http://${name}:1`).hostname.replace(/\.$/, "") + port;
}

function isHostName(name: string): boolean {
  return name.length <= MAX_HOST_LENGTH && name.split(".").every((label) => LABEL.test(label));
}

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

export const siteHostSchema = z.string().overwrite(asciiHost).superRefine(expecting(siteHostFault));

export const hostHeaderSchema = z
  .string()
  .overwrite(asciiHost)
  .refine(
    (host) => isHostName(host.replace(/:\d{1,5}$/, "")),
    "a host name with an optional port, such as www.shop.example",
  );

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

export const prefixSchema = z.string().max(256).overwrite(plainPrefix).superRefine(expecting(prefixFault));

const MAX_HEADERS = 16;
const MAX_HEADERS_LENGTH = 8_192;
const HEADER_NAME = /^[A-Za-z0-9][A-Za-z0-9!#$%&'*+.^_`|~-]{0,127}$/;
/** These describe one connection or one body, so a fixed value would break requests. */
const OF_THE_CONNECTION = "connection content-length expect host keep-alive te trailer transfer-encoding upgrade";

export const headerValueSchema = z
  .string()
  .min(1)
  .max(4_096)
  .regex(/^[\t -~]*$/, "printable ASCII characters on one line");

/** Headers by name, which becomes lower case. No message contains a value, because the values are secrets. */
function headersWithout(reserved: string) {
  return z
    .record(z.string().regex(HEADER_NAME), headerValueSchema)
    .superRefine((headers, context) => {
      const expect = (message: string, ...path: string[]): void => context.addIssue({ code: "custom", message, path });
      const names = Object.keys(headers);
      if (names.length > MAX_HEADERS || Object.entries(headers).flat().join("").length > MAX_HEADERS_LENGTH)
        return expect(`at most ${MAX_HEADERS} headers, with ${MAX_HEADERS_LENGTH} characters in all`);
      const lower = names.map((name) => name.toLowerCase());
      for (const [index, name] of names.entries()) {
        if (lower.indexOf(name.toLowerCase()) < index) expect("each header once, whatever its letter case", name);
        if (reserved.split(" ").includes(name.toLowerCase()))
          expect("another header, because MPREG sets this one", name);
      }
    })
    .overwrite((headers) =>
      Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value])),
    );
}

export const headersSchema = headersWithout(OF_THE_CONNECTION);
export const requestHeadersSchema = headersWithout(
  `${OF_THE_CONNECTION} x-forwarded-for x-forwarded-host x-forwarded-proto`,
);

export const checkPathSchema = z
  .string()
  .max(1_024)
  .regex(/^\/(?!\/)[^\s#\\]*$/, "a path that begins with a slash, such as /health");

export const statusSchema = z.int().min(200).max(599);

/** The request and the expected answer of a health check, apart from its address, in the form of the API. */
export const checkFields = {
  method: z.enum(["GET", "HEAD", "POST", "OPTIONS"]).optional(),
  host: hostHeaderSchema.optional(),
  headers: headersSchema.optional(),
  status: z.array(statusSchema).min(1).max(32).optional(),
  body_contains: z.string().min(1).max(256).optional(),
  interval_ms: z.int().min(500).max(86_400_000).optional(),
  timeout_ms: z.int().min(100).max(60_000).optional(),
};
