/** A copy of a request's method, URL and headers. Reading them from a `Request` calls into the runtime each time. */
import type { Binding } from "../../hub-core/base/caller.ts";

/** Reads headers by their lower-case names. Both `Headers` and `HeaderCopy` fit. */
export type HeaderReader = Pick<Headers, "get">;

/** `names` are in lower case. */
export interface NamedHeaders extends HeaderReader {
  readonly names: readonly string[];
  has(name: string): boolean;
}

export type HeaderEditor = Pick<Headers, "get" | "set" | "append" | "delete">;

export interface HeaderSource {
  forEach(each: (value: string, name: string) => void): void;
}

export class HeaderCopy implements HeaderReader {
  readonly names: string[] = [];
  readonly #values: string[] = [];
  /** Total length of the names and values. */
  bytes = 0;

  /** Also takes a `Map` from lower-case names to values. */
  constructor(headers: HeaderSource) {
    headers.forEach((value, name) => {
      this.names.push(name);
      this.#values.push(value);
      this.bytes += name.length + value.length;
    });
  }

  /** Unlike `Headers`, returns only the first of several `set-cookie` values. */
  get(name: string): string | null {
    const at = this.names.indexOf(name);
    return at < 0 ? null : (this.#values[at] as string);
  }

  has(name: string): boolean {
    return this.names.includes(name);
  }
}

export interface RequestHead {
  readonly method: string;
  readonly url: string;
  readonly headers: HeaderCopy;
  /** Present if the request has arrived at the entrypoint `Api`. */
  readonly binding?: Binding | undefined;
}

export function headOf({ method, url, headers }: Request): RequestHead {
  return { method, url, headers: new HeaderCopy(headers) };
}

/** Whether the headers announce a body (RFC 9112 §6.3). */
export function hasBody({ headers }: RequestHead): boolean {
  return headers.has("content-length") || headers.has("transfer-encoding");
}

/** The announced number of bytes in the body, or null if there is no such number. */
export function statedLength(headers: HeaderReader): number | null {
  const said = headers.get("content-length");
  return said === null || headers.get("transfer-encoding") !== null ? null : Number(said);
}
