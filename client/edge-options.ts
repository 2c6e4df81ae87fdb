/** The ways to name edges: by URL, or by a Worker's service binding. */
import { identified } from "./runtime.ts";

export type Token = string | null | undefined;
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export interface CallerOptions {
  /** A bearer token, or a function that returns the current one. */
  readonly token?: Token | (() => Token | Promise<Token>);
  /**
   * Timeout per attempt, excluding upload time. Default: 15 s. By default, a proxied request waits for as long as its
   * service allows and its edge answers.
   */
  readonly timeoutMs?: number;
  /** Maximum attempts per request. Default: 4. A renewal or a heartbeat also goes on until it has tried every edge. */
  readonly attempts?: number;
}

export interface EdgesOptions extends CallerOptions {
  /** Base URLs of edges, the preferred first. */
  readonly edges: readonly string[];
}

export interface UrlOptions extends EdgesOptions {
  /** Sends all HTTP requests. The client then opens no WebSocket of its own. */
  readonly fetch?: Fetch | undefined;
}

/** A service binding to a region's Worker. The types of its `fetch` differ between workerd and miniflare. */
export interface Binding {
  fetch(url: string, init: never): Promise<unknown>;
}

export interface BindingOptions extends CallerOptions {
  /** The preferred first. A binding to the entrypoint `Api` needs no token. */
  readonly binding: Binding | readonly Binding[];
}

export type AccessOptions = UrlOptions | BindingOptions;

export interface Edge {
  /** For messages. */
  readonly name: string;
  readonly url: string;
  readonly isBinding: boolean;
  readonly fetch: Fetch;
  /** The program's binding or `fetch`, which may decide who the caller is. */
  readonly through: object | undefined;
}

/** A binding ignores the host. */
const BINDING_URL = "http://mpreg";

export function edgesOf(options: AccessOptions, standard: Fetch = (url, init) => fetch(url, identified(init))): Edge[] {
  const { edges, fetch: own, binding } = options as Partial<UrlOptions & BindingOptions>;
  if (edges && binding) throw new TypeError("name either edges or a binding, not both");
  const bindings = "binding" in options ? [binding].flat() : [];
  const found = edges?.map((url) => edgeAt(url, own, standard)) ?? bindings.map(edgeBehind);
  if (found.length === 0) throw new TypeError("name at least one edge, with the option edges or binding");
  return found;
}

function edgeAt(given: string, own: Fetch | undefined, standard: Fetch): Edge {
  const url = String(given).trim().replace(/\/+$/, "");
  if (!URL.canParse(url) || !/^https?:/i.test(url)) throw new TypeError(`${url} is not an http or https URL`);
  return {
    name: url,
    url,
    isBinding: false,
    through: own,
    fetch: own ? (to, init) => own(to, identified(init)) : standard,
  };
}

function edgeBehind(binding: Binding | undefined, index: number): Edge {
  const name = `binding ${index + 1}`;
  if (typeof binding?.fetch !== "function")
    throw new TypeError(
      `${name} is missing or not a service binding: compare its name with "services" in your wrangler file, or run mpreg init --worker`,
    );
  const send: Fetch = (url, init) => binding.fetch(url, identified(init) as never) as Promise<Response>;
  return { name, url: BINDING_URL, isBinding: true, through: binding, fetch: send };
}
