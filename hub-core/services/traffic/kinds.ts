/**
 * The kind of a request is equal for requests that the same code probably handles, such as `GET /item/1` and `GET /item/2`.
 * It is a number of 32 bits. They hold whether the request is a write, a hash each of the first and the last name in its
 * path, and a hash of the rest. One of the two names is the route in `/blog/my-post`, and the other in `/acme/export`.
 */
import { hash32 } from "../../base/random.ts";
import { FIRST_WRITE_KIND } from "./samples.ts";

const NAMES = 2 ** 10;
const OTHERS = 2 ** 11;
/** Stands for both names of a static file. */
const FILE = NAMES - 1;
const STATIC = /\.(m?js|css|map|png|jpe?g|gif|svg|webp|avif|ico|woff2?|ttf|wasm)$/i;

/** Segments with a digit are taken for ids. The query's names tell a long poll from the handshake at the same path. */
export function kindOfRequest(method: string, path: string, search: string): number {
  const names = path.split("/", 8).filter((segment) => !/^(api)?$|\d/.test(segment));
  const type = /\.[a-z]\w{1,4}$/.exec(path.slice(-6))?.[0] ?? "";
  const isWriting = /^(POST|PUT|PATCH|DELETE)$/.test(method);
  const isStatic = !isWriting && STATIC.test(path.slice(-6));
  const hashOf = (name = ""): number => (isStatic ? FILE : hash32(name) % FILE);
  const others = hash32(`${method} ${names.slice(0, 3).join("/")} ${type} ${search.replace(/=[^&]*|\d/g, "")}`);
  const route = hashOf(names[0]) * NAMES + hashOf(names[Math.min(2, names.length - 1)]);
  return (isWriting ? FIRST_WRITE_KIND : 0) + route * OTHERS + (others % OTHERS);
}

export function firstNameOf(kind: number): number {
  return Math.floor(kind / OTHERS / NAMES) % NAMES;
}

export function lastNameOf(kind: number): number {
  return Math.floor(kind / OTHERS) % NAMES;
}

/** A sick application often still serves its scripts and images. */
export function isFile(kind: number): boolean {
  return firstNameOf(kind) === FILE;
}
