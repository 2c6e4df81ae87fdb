/** The parameters of a routing question, which `GET /api/route` takes from the query and the proxies from headers. */
import { z } from "@hono/zod-openapi";
import { idSchema, tagSchema } from "../../hub-core/base/input/schemas.ts";
import { asName } from "../../hub-core/base/input/text-fields.ts";
import { versionMatcher } from "../../hub-core/base/input/version-range.ts";
import { DEFAULT_NAMESPACE } from "../../hub-core/base/types.ts";
import { MAX_PATHS_OF_SERVICE, type MeasuredPath } from "../../hub-core/catalog/routing/evidence.ts";
import { MAX_EXCLUDED, MAX_LIMIT, STRATEGIES } from "../../hub-core/catalog/routing/index.ts";
import { measuredPathOf } from "../paths/measured-parameter.ts";
import { choice } from "./choice.ts";
import { splitTags } from "./tag-list.ts";

/** A decimal number in a query, such as `0.10000000000000001` or `1e-7`. An empty value is an error, not zero. */
const number = z
  .string()
  .regex(/^-?\d{1,15}(\.\d{1,30})?(e[+-]?\d{1,2})?$/i, "a decimal number")
  .transform(Number);

export const wholeNumber = z
  .string()
  .regex(/^\d{1,12}$/, "a whole number")
  .transform(Number);

/** A parameter that may be repeated. `split` reads the items of one value. */
function list(item: z.ZodString, max: number, split: (value: string) => string[]) {
  return z
    .union([z.string(), z.array(z.string())])
    .transform((given) => (Array.isArray(given) ? given : [given]).flatMap(split))
    .transform((items) => items.map((each) => each.trim()).filter((each) => each !== ""))
    .pipe(z.array(item).max(max));
}

const MAX_TAGS = 32;
const MEASURED_FORM = "CLUSTER=MS@UNIX-SECONDS for a handshake, or CLUSTER<MS@UNIX-SECONDS for a response";

export const routeQuerySchema = z
  .object({
    service: idSchema.meta({ example: "checkout" }),
    lat: number.pipe(z.number().min(-90).max(90)).optional().openapi({ type: "number", example: -1.29 }),
    lon: number.pipe(z.number().min(-180).max(180)).optional().openapi({ type: "number", example: 36.82 }),
    from: z
      .string()
      .min(1)
      .max(128)
      .optional()
      .openapi({ description: "A city, an IATA code, a cloud region or a hub id" }),
    tags: list(tagSchema, MAX_TAGS, splitTags).optional().openapi({
      type: "string",
      description: "Comma-separated tags. The service must have all of them. `\\,` is a comma within a tag",
    }),
    tag: list(tagSchema, MAX_TAGS, (tag) => [tag])
      .optional()
      .openapi({ type: "string", description: "One more tag, which may contain commas. It can be repeated" }),
    version: asName(z.string())
      .max(128)
      // An empty range matches every version, as in npm. Older hubs understand only `*`.
      .overwrite((text) => (text.trim() === "" ? "*" : text))
      .refine(
        (text) => versionMatcher(text) !== null,
        "a version or a range: 1.2.3, 1.2, 1.x, ^1.2, ~1.2.3, >=1.2 <2, 1.x || 3.x",
      )
      .optional()
      .openapi({ description: "An exact version or an npm-style range: ^1.2, ~1.2.3, 1.x, >=1.2 <2, 1.x || 3.x, *" }),
    namespace: idSchema.optional().openapi({ description: `Default: ${DEFAULT_NAMESPACE}` }),
    jurisdiction: idSchema.optional(),
    exclude: list(idSchema, MAX_EXCLUDED, (ids) => ids.split(","))
      .optional()
      .openapi({ type: "string", description: "Comma-separated ids of clusters to avoid" }),
    measured: list(z.string(), MAX_PATHS_OF_SERVICE, (paths) => paths.split(","))
      .pipe(z.array(z.string().transform(measuredPathOf).pipe(z.custom<MeasuredPath>(Boolean, MEASURED_FORM))))
      .optional()
      .openapi({ type: "string", description: `The caller's own round trips, for this answer only: ${MEASURED_FORM}` }),
    sticky: z.string().min(1).max(256).optional(),
    limit: wholeNumber.pipe(z.int().min(1).max(MAX_LIMIT)).default(3).openapi({ type: "integer" }),
    max_age_ms: wholeNumber.pipe(z.int().min(0)).optional().openapi({ type: "integer" }),
    explain: z.enum(["0", "1"]).default("0"),
    strategy: choice(STRATEGIES).default("best"),
  })
  .refine(({ lat, lon }) => (lat === undefined) === (lon === undefined), {
    path: ["lat"],
    message: "lat and lon go together",
  })
  .refine(({ tag = [], tags = [] }) => tag.length + tags.length <= MAX_TAGS, {
    path: ["tag"],
    message: `at most ${MAX_TAGS} tags in tag and tags together`,
  });
