/** Presents the rules of `lib/http/route-query.ts` as schemas, for Hono's validation and the OpenAPI document. */

import { z } from "@hono/zod-openapi";
import { byLabel } from "../../../../../hub-core/base/cluster-labels.ts";
import { DEFAULT_NAMESPACE } from "../../../../../hub-core/base/types.ts";
import { Fault, type Parameter } from "../../../../../lib/http/parameters.ts";
import {
  contradictionsIn,
  type ParameterName,
  ROUTE_DEFAULTS,
  ROUTE_PARAMETERS,
  type RouteQuery,
} from "../../../../../lib/http/route-query.ts";
import { MEASURED_FORM } from "../../../../../lib/paths/measured-parameter.ts";

interface Notes {
  readonly description?: string;
  readonly example?: string | number;
  readonly default?: string;
}

export function schemaOf<T, Given extends string | string[] = string>(
  { read, schema, isList }: Parameter<T>,
  notes: Notes = {},
): z.ZodType<T, Given> {
  const given: z.ZodType<string | string[]> = isList ? z.union([z.string(), z.array(z.string())]) : z.string();
  return given
    .transform((values, context) => {
      const value = read(...([values].flat() as [string]));
      if (!(value instanceof Fault)) return value;
      context.addIssue({
        code: "custom",
        message: value.message,
        path: value.index === undefined ? [] : [value.index],
      });
      return z.NEVER;
    })
    .meta({ ...schema, ...notes }) as z.ZodType<T, Given>;
}

function listSchemaOf<T>(parameter: Parameter<T>, description: string): z.ZodOptional<z.ZodType<T, string | string[]>> {
  return schemaOf<T, string | string[]>(parameter, { description }).optional();
}

export function refuseContradictions(query: Parameters<typeof contradictionsIn>[0], context: z.RefinementCtx): void {
  for (const { name, message } of contradictionsIn(query)) context.addIssue({ code: "custom", path: [name], message });
}

const rules = ROUTE_PARAMETERS;
type Strategy = RouteQuery["strategy"];

export const routeQuerySchema = z
  .object({
    service: schemaOf(rules.service, { example: "checkout" }),
    lat: schemaOf(rules.lat, { example: -1.29 }).optional(),
    lon: schemaOf(rules.lon, { example: 36.82 }).optional(),
    from: schemaOf(rules.from, { description: "A city, an IATA code, a cloud region or a hub id" }).optional(),
    tags: listSchemaOf(
      rules.tags,
      "Comma-separated tags. The service must have all of them. `\\,` is a comma within a tag",
    ),
    tag: listSchemaOf(rules.tag, "One more tag, which may contain commas. It can be repeated"),
    version: schemaOf(rules.version, {
      description: "An exact version or an npm-style range: ^1.2, ~1.2.3, 1.x, >=1.2 <2, 1.x || 3.x, *",
    }).optional(),
    namespace: schemaOf(rules.namespace, { description: `Default: ${DEFAULT_NAMESPACE}` }).optional(),
    ...byLabel((name) => schemaOf(rules[name]).optional()),
    exclude: listSchemaOf(rules.exclude, "Comma-separated ids of clusters to avoid"),
    measured: listSchemaOf(rules.measured, `The caller's own round trips, for this answer only: ${MEASURED_FORM}`),
    sticky: schemaOf(rules.sticky).optional(),
    limit: schemaOf(rules.limit).default(ROUTE_DEFAULTS.limit),
    max_age_ms: schemaOf(rules.max_age_ms).optional(),
    explain: schemaOf<"0" | "1", "0" | "1">(rules.explain, { default: ROUTE_DEFAULTS.explain }).default(
      ROUTE_DEFAULTS.explain,
    ),
    strategy: schemaOf<Strategy, Strategy>(rules.strategy, { default: ROUTE_DEFAULTS.strategy }).default(
      ROUTE_DEFAULTS.strategy,
    ),
  } satisfies Record<ParameterName, z.ZodType>)
  .superRefine(refuseContradictions);
