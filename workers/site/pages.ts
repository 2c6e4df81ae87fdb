/** The pages that visitors get when the application's own response is missing. They name no cluster and no address. */
import { REQUEST_ID_HEADER } from "../../lib/http/request-id.ts";

/** A response of our own. It is no `Response`, because Node would load all of `fetch` for one. */
export class Page {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly text: string;

  constructor(status: number, headers: Record<string, string>, text = "") {
    this.status = status;
    this.headers = headers;
    this.text = text;
  }

  toResponse(): Response {
    return new Response(this.text || null, { status: this.status, headers: this.headers });
  }
}

const TEXTS = {
  400: ["Bad request", "The request is incomplete, or has a body that its method does not allow."],
  404: ["No such site", "There is no site at this address."],
  405: ["Method not allowed", "This site does not accept the method of this request."],
  413: ["Request too large", "This site does not accept an upload of this size."],
  500: ["Something went wrong", "Please try again in a moment."],
  502: ["No answer", "The site gave no valid answer. It may still have processed your request."],
  503: ["Temporarily unavailable", "This site is not available at the moment. Please try again shortly."],
  504: ["No answer in time", "The site took too long to answer. It may still have processed your request."],
  508: ["Loop detected", "This site forwards requests to itself."],
} as const;

const RETRY_AFTER_SECONDS = "10";

/** `html` replaces the plain text with the site's own page. A request's id has no character that HTML reserves. */
export function plainPage(status: keyof typeof TEXTS, id: string, html?: string | null): Page {
  const [title, text] = TEXTS[status];
  const headers: Record<string, string> = {
    "content-type": "text/html; charset=utf-8",
    "cache-control": "no-store",
    [REQUEST_ID_HEADER]: id,
  };
  if (status === 503) headers["retry-after"] = RETRY_AFTER_SECONDS;
  const plain = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>${title}</title>
<style>:root { color-scheme: light dark; font-family: system-ui; max-width: 36rem; margin: 15vh auto; padding: 1rem }</style>
<h1>${title}</h1>
<p>${text}</p>
<p><small>Request id: ${id}</small></p>
</html>
`;
  return new Page(status, headers, html?.replace(/\{\{\s*request[_-]id\s*\}\}/gi, id) ?? plain);
}
