/** Parses URLs leniently. `name` is the flag or variable to mention in error messages. */
import { isPlaceholder } from "../../hub-core/base/config/placeholder-address.ts";
import { typedValue } from "../../hub-core/base/input/typed-value.ts";
import { withScheme } from "../../lib/with-scheme.ts";
import { usageError } from "../base/errors.ts";

/** Validates an HTTP(S) URL and adds the scheme if it is missing. */
export function webAddress(text: string, name: string): string {
  const read = typedValue(text, "url");
  if (!read.ok) throw usageError(`${name} ${read.reason}`);
  const typed = read.value;
  if (typed === "") throw usageError(`${name} is empty: give an address as in http://127.0.0.1:8080`);
  const address = withScheme(typed) ?? "";
  const url = URL.parse(address);
  if (url === null) throw usageError(`${name} ${typed} is not a valid address: write it as in http://127.0.0.1:8080`);
  if (/^https?:$/.test(url.protocol)) return address;
  throw usageError(`${name} ${typed} begins with ${url.protocol}//, and not with http:// or https://`);
}

/** Known edge paths, which are stripped from a pasted URL. Other paths stay, because an edge may have a path prefix. */
const PAGE =
  /\/(?:console(?:\/.*)?|docs|openapi\.json|health|metrics|api(?:\/(?:clusters|registry|route|services|simulate|state|status|topology|watch)(?:\/.*)?)?)$/;

/** Parses an edge's base URL. The result has no trailing slash. */
export function edgeUrl(text: string, name: string): string {
  const { origin, pathname, username, password } = new URL(webAddress(text, name));
  if (username !== "" || password !== "")
    throw usageError(
      `${name} contains a user name or a password, which edges do not support: give a token with --token`,
    );
  // The other placeholders are reserved names, which a private network may use.
  if (isPlaceholder(origin) && origin.includes(".workers.dev"))
    throw usageError(`${name} ${origin} is a placeholder: replace "example" with your account's subdomain`);
  return `${origin}${pathname.replace(/\/+$/, "").replace(PAGE, "")}`;
}
