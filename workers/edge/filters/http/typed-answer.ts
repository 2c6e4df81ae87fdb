/** Ties the OpenAPI schema of an answer to the type that the core gives it. */
import type { z } from "@hono/zod-openapi";
import type { JSONValue } from "hono/utils/types";
import { json } from "./openapi.ts";

/**
 * Describes a JSON response whose handler and typed clients see the type `T`. The schema may leave fields out. If it names a field that
 * `T` lacks, or allows fewer values than `T`, the call does not compile and the error names the field.
 *
 * There are two calls because TypeScript cannot infer one type argument while another is given.
 * @example responses: { 200: jsonOf<AnswerTo<"cluster-get">>()(clusterSchema, "The cluster") }
 */
export function jsonOf<T>() {
  return <S extends z.ZodType>(schema: S & Without<Mismatch<T, z.output<S>, "answer">>, description: string) =>
    json(schema as z.ZodType as z.ZodType<T>, description);
}

type Without<Paths> = [Paths] extends [never] ? unknown : { readonly differsFromTypeAt: Paths };

/** The paths of the fields in which the OpenAPI type `Documented` disagrees with the actual type `T`. */
type Mismatch<T, Documented, Path extends string> = unknown extends Documented
  ? never
  : [Exclude<T, object>] extends [Documented]
    ? MismatchInside<Extract<T, object>, Extract<Documented, object>, Path>
    : Path;

type MismatchInside<T, Documented, Path extends string> = [T] extends [never]
  ? never
  : [Documented] extends [never]
    ? Path
    : [T, Documented] extends [readonly (infer Item)[], readonly (infer DocumentedItem)[]]
      ? Mismatch<Item, DocumentedItem, `${Path}[]`>
      : [NamedKeys<Documented>] extends [never]
        ? Mismatch<T[keyof T], Documented[keyof Documented], `${Path}.*`>
        : MismatchInFields<T, Documented, Path, NamedKeys<Documented>>;

type MismatchInFields<T, Documented, Path extends string, Key extends string> =
  Key extends NamedKeys<T> ? Mismatch<Field<T, Key>, Field<Documented, Key>, `${Path}.${Key}`> : `${Path}.${Key}`;

/** The keys of any member of a union, without index signatures. */
type NamedKeys<T> = T extends unknown ? string & keyof { [K in keyof T as string extends K ? never : K]: 0 } : never;
type Field<T, Key> = T extends unknown ? (Key extends keyof T ? T[Key] : undefined) : never;

/** The core's answers are read-only. A client has parsed its own copy, and may sort or change it. */
export type ForClients<Routes> = {
  [Path in keyof Routes]: { [Method in keyof Routes[Path]]: WithWritableOutput<Routes[Path][Method]> };
};
type WithWritableOutput<Endpoint> = { [K in keyof Endpoint]: K extends "output" ? Writable<Endpoint[K]> : Endpoint[K] };

/**
 * Removes `readonly` from `T` recursively. The one-element tuple and the key remapping force the compiler to inline the
 * result in `.d.ts` files, which would otherwise refer to unpublished types of hub-core.
 */
type Writable<T> = JSONValue extends T ? T : (T extends unknown ? [WritableMember<T>] : never)[0];
type WritableMember<T> = T extends readonly (infer Item)[]
  ? Writable<Item>[]
  : T extends object
    ? { -readonly [K in keyof T as `${K & string}`]: Writable<T[K]> }
    : T;
