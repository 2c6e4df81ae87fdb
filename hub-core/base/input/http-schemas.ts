/** Schemas for the parts of HTTP requests that users declare. Files and the API share them. */
import { z } from "zod";
import { asFreeText, asName, asSecret, tidied } from "./text-fields.ts";

const MAX_HOST_LENGTH = 253;
const LABEL = /^(?!-)[a-z0-9_-]{1,63}(?<!-)$/;

/** Returns a host as browsers send it: in lower case and ASCII. Text that is more than a host is returned unchanged. */
export function asciiHost(written: string): string {
  const bare = written.replace(/^https?:\/\//i, "").replace(/\/$/, "");
  const [, wildcard = "", name = "", port = ""] = /^(\*\.)?([^/?#@\\]*?)(:\d+)?$/.exec(bare) ?? [];
  if (name.endsWith(":") || !URL.canParse(`http://${name}:1`)) return written;
  return wildcard + new URL(`http://${name}:1`).hostname.replace(/\.$/, "") + port;
}

export function isHostName(name: string): boolean {
  return name.length <= MAX_HOST_LENGTH && name.split(".").every((label) => LABEL.test(label));
}

export const hostHeaderSchema = tidied(asName(z.string()))
  .overwrite(asciiHost)
  .refine(
    (host) => isHostName(host.replace(/:\d{1,5}$/, "")),
    "a host name with an optional port, such as www.shop.example",
  );

const MAX_HEADERS = 16;
const MAX_HEADERS_LENGTH = 8_192;
const HEADER_NAME = /^[A-Za-z0-9][A-Za-z0-9!#$%&'*+.^_`|~-]{0,127}$/;
/** These describe one connection or one body, so a fixed value would break requests. */
const OF_THE_CONNECTION = "connection content-length expect host keep-alive te trailer transfer-encoding upgrade";

export const headerValueSchema = asSecret(z.string(), "header")
  .min(1)
  .max(4_096)
  .regex(/^[\t -~]*$/, "printable ASCII characters on one line");

/** Headers by name, which becomes lower case. No message contains a value, because the values are secrets. */
function headersWithout(reserved: string) {
  return z
    .record(asName(z.string(), "name", { variables: "none" }).regex(HEADER_NAME), tidied(headerValueSchema))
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

export const checkPathSchema = tidied(asName(z.string()))
  .max(1_024)
  .regex(/^\/(?!\/)[^\s#\\]*$/, "a path that begins with a slash, such as /health");

export const statusSchema = z.int().min(200).max(599);

/** The request and the expected answer of a health check, apart from its address, in the form of the API. */
export const checkFields = {
  method: z.enum(["GET", "HEAD", "POST", "OPTIONS"]).optional(),
  host: hostHeaderSchema.optional(),
  headers: headersSchema.optional(),
  status: z.array(statusSchema).min(1).max(32).optional(),
  body_contains: asFreeText(z.string()).min(1).max(256).optional(),
  interval_ms: z.int().min(500).max(86_400_000).optional(),
  timeout_ms: z.int().min(100).max(60_000).optional(),
};
