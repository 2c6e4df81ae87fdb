import { z } from "@hono/zod-openapi";
import { optionNamed } from "../../hub-core/config/index.ts";

/** A value of a request that comes from a fixed list. As in configuration files, letter case and separators do not matter. */
export function choice<const T extends string>(options: readonly T[]): z.ZodType<T, T> {
  const canonical = (typed: T): T => (typeof typed === "string" ? (optionNamed(typed, options) ?? typed) : typed);
  return z.preprocess(canonical, z.enum(options));
}
