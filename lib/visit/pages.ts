/** The pages that visitors get when the application's own response is missing. They name no cluster and no address. */
import { REQUEST_ID_HEADER } from "../http/request-id.ts";
import type { VisitRefusal } from "./proxied-visit.ts";
import type { Visit } from "./visit.ts";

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

/** 503 says that the site is down. It must not hide that a cluster was merely slow, or may have processed a write. */
const STATUS_OF = {
  gone: 400,
  incomplete: 400,
  unexpected: 400,
  secrets: 405,
  "too-large": 413,
  broken: 502,
  invalid: 502,
  "no-cluster": 503,
  "no-lease": 503,
  unreachable: 503,
  timeout: 504,
  loop: 508,
} as const;

const RETRY_AFTER_SECONDS = "10";

export function errorPage({ fault, context: { visit, service } }: VisitRefusal): Page {
  const status = STATUS_OF[fault];
  return plainPage(status, visit.id, status === 503 ? service.downPage : null);
}

/** The sentence that the page of this fault shows. */
export function adviceFor(fault: VisitRefusal["fault"]): string {
  return TEXTS[STATUS_OF[fault]][1];
}

/** Whether the request is a browser's, which would show a problem's JSON to a person. */
export function acceptsHtml({ headers }: Visit): boolean {
  return /(^|,)\s*text\/html\s*(,|$|;(?![^,]*\bq=0(\.0*)?\s*(,|$)))/i.test(headers.get("accept") ?? "");
}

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
