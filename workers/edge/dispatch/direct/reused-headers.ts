/**
 * Response headers that are built once. The runtime copies the headers of another response faster than it validates
 * each header again, so only the values that differ from the previous response are set.
 */
import { usualHeaders } from "../../filters/http/index.ts";

class ReusedHeaders {
  /** A response without a body. The runtime takes it as the options of another one without reading their fields. */
  readonly #ok: Response;
  readonly #headers: Headers;
  #previous: Readonly<Record<string, string>> = {};

  constructor(constant: Record<string, string>) {
    this.#ok = new Response(null, { headers: constant });
    this.#headers = this.#ok.headers;
  }

  /** `own` must not name a constant header, and must not change afterwards. */
  response(body: BodyInit | null, status: number, own: Readonly<Record<string, string>>): Response {
    const headers = this.#headers;
    for (const name in this.#previous) if (own[name] === undefined) headers.delete(name);
    for (const name in own) if (own[name] !== this.#previous[name]) headers.set(name, own[name] as string);
    this.#previous = own;
    return new Response(body, status === 200 ? this.#ok : { status, headers });
  }
}

const OVER_HTTP = new ReusedHeaders(usualHeaders("http:"));
const OVER_TLS = new ReusedHeaders(usualHeaders("https:"));

/** A JSON response to a request for `url`, with the API's usual headers and its `own`. */
export function jsonResponse(
  url: string,
  json: BodyInit | null,
  status: number,
  own: Record<string, string>,
): Response {
  own["content-type"] ??= "application/json";
  return (url.startsWith("https:") ? OVER_TLS : OVER_HTTP).response(json, status, own);
}
