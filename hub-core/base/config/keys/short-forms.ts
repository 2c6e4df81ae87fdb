/** Lets a registration use the keys of a cluster's file, by translating them into its own fields. */
import { z } from "zod";
import { endpointUrlSchema } from "../../input/schemas.ts";
import { asName } from "../../input/text-fields.ts";
import { isTunnel } from "../../network/endpoint-address.ts";
import { fromText } from "../from-text.ts";
import type { Contradiction } from "../read-file.ts";
import { withinUnion } from "../schema-errors.ts";
import { bareSchema, knownKeys, type Path, schemaAt } from "../schema-walk.ts";
import { inMs, unitOf } from "../units.ts";
import { CHECK, checkMapping, checkOf, checkSchema, type DeclaredCheck, SHORT_CHECK } from "./check.ts";
import { clusterContradictions, endpointOf, placeNamed, SHORT_KEYS } from "./cluster.ts";
import { checkContradictions, type HealthCheck, healthCheckOf } from "./health-check.ts";
import type { Values } from "./key.ts";

const LONG_FORMS = {
  id: "cluster_id",
  place: "coordinates",
  check: "health_check",
  ttl: "ttl_ms",
  deregister_after: "deregister_after_ms",
} as const;

/** The fields that only a registration has. */
export const LONG_ONLY: readonly string[] = Object.values(LONG_FORMS).filter((name) => name !== "coordinates");

/** The short forms as a file has them. Other fields pass unseen. */
export const shortFormsSchema = z.object({
  id: SHORT_KEYS.id.schema.optional(),
  place: SHORT_KEYS.place.schema,
  check: checkSchema.optional(),
  ttl: SHORT_KEYS.ttl.schema,
  deregister_after: SHORT_KEYS.deregister_after.schema,
});

const DURATION = "a number of seconds, or a text such as `30s` or `12h`";

/** A file's reader converts a text to seconds before validation, so only this description needs both types. */
function duration(schema: z.ZodType, meaning: string): z.ZodOptional<z.ZodUnion<readonly [z.ZodNumber, z.ZodString]>> {
  const forms = [bareSchema(schema) as z.ZodNumber, asName(z.string())] as const;
  return z.union(forms).optional().describe(`${meaning} It is ${DURATION}`);
}

interface CheckFields extends Omit<DeclaredCheck, "status" | "interval_ms" | "timeout_ms"> {
  readonly status?: number | readonly number[] | undefined;
  readonly interval?: number | string | undefined;
  readonly timeout?: number | string | undefined;
}
/** The client's published types cannot import a name from here, so this type has none. */
type WrittenCheck = { [Field in keyof CheckFields]: CheckFields[Field] };

const writtenCheck = checkMapping.extend({
  interval: duration(checkMapping.shape.interval, CHECK.interval_ms.meaning),
  timeout: duration(checkMapping.shape.timeout, CHECK.timeout_ms.meaning),
}) as z.ZodType as z.ZodType<WrittenCheck, WrittenCheck>;

/** Describes the short forms to the callers of the API. */
export const SHORT_FIELDS = {
  id: shortFormsSchema.shape.id.describe("The cluster's unique name, instead of `cluster_id`"),
  place: shortFormsSchema.shape.place.describe(
    "A city, an airport or a cloud region, instead of `coordinates`. Add the state or country if cities share a name, as in `Portland, ME`",
  ),
  check: SHORT_CHECK.schema(writtenCheck)
    .optional()
    .describe(
      "Instead of `health_check`: a path such as `/health`, which is checked at each HTTP endpoint, a URL, or an object",
    ),
  ttl: duration(SHORT_KEYS.ttl.schema, "Instead of `ttl_ms`."),
  deregister_after: duration(SHORT_KEYS.deregister_after.schema, "Instead of `deregister_after_ms`."),
};

export type ShortFormFault = Omit<Contradiction, "expected">;
export type Expanded =
  { readonly ok: true; readonly body: unknown } | { readonly ok: false; readonly faults: readonly ShortFormFault[] };

/** Validates only the short forms. The result still needs the validation of a registration. */
export function withLongForms(body: unknown): Expanded {
  if (!isMapping(body)) return { ok: true, body };
  const twice = Object.entries(LONG_FORMS)
    .filter(([short, long]) => body[short] !== undefined && body[long] !== undefined)
    .map(([short, long]) => ({ path: [short], message: `${short} is the short form of ${long}: keep one of them` }));
  if (twice.length > 0) return { ok: false, faults: twice };
  const { data, error } = shortFormsSchema.safeParse(withSeconds(body));
  if (error) return { ok: false, faults: error.issues.flatMap(withinUnion).map(faultOf) };
  const { id, place, check, ttl, deregister_after: deregisterAfter } = data;
  const endpoints = Array.isArray(body.endpoints) ? body.endpoints.map(endpointOf) : undefined;
  // Without valid endpoints, the registration is refused for that reason.
  const urls = check === undefined ? undefined : urlsOf(endpoints ?? []);
  const faults = [
    ...clusterContradictions(data, []),
    ...(urls ? checkContradictions(checkOf(check), ["check"], [urls.map((url) => ({ url }))]) : []),
  ];
  if (faults.length > 0) return { ok: false, faults };
  const healthCheck: HealthCheck | undefined = urls && healthCheckOf(checkOf(check), urls);
  const long = {
    ...withoutShortForms(body),
    ...(id !== undefined && { cluster_id: id }),
    ...(place !== undefined && { coordinates: { ...placeNamed(place)?.coordinates } }),
    ...(healthCheck && { health_check: healthCheck }),
    ...(ttl !== undefined && { ttl_ms: inMs(ttl) }),
    ...(deregisterAfter !== undefined && { deregister_after_ms: inMs(deregisterAfter) }),
  };
  return { ok: true, body: long };
}

/** Returns the fields that can be validated even if a short form is wrong. */
export function withoutShortForms(body: Values): Values {
  const rest = Object.fromEntries(Object.entries(body).filter(([name]) => !Object.hasOwn(LONG_FORMS, name)));
  return Array.isArray(body.endpoints) ? { ...rest, endpoints: body.endpoints.map(endpointOf) } : rest;
}

function isMapping(value: unknown): value is Values {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function withSeconds(body: Values): Values {
  const converted = (values: Values, at: Path, names: readonly string[]): Values => {
    const texts = names.filter((name) => typeof values[name] === "string");
    const read = (name: string): unknown =>
      fromText(schemaAt(shortFormsSchema, [...at, name]), String(values[name]), false).value;
    return { ...values, ...Object.fromEntries(texts.map((name) => [name, read(name)])) };
  };
  const check = isMapping(body.check) ? converted(body.check, ["check"], ["interval", "timeout"]) : body.check;
  return { ...converted(body, [], ["ttl", "deregister_after"]), check };
}

function faultOf(issue: z.core.$ZodIssue): ShortFormFault {
  const path = issue.path as Path;
  const schema = schemaAt(shortFormsSchema, path);
  if (schema instanceof z.ZodNumber && unitOf(schema))
    return { path, message: `expected ${DURATION}, from ${schema.minValue} to ${schema.maxValue} seconds` };
  if (issue.code === "unrecognized_keys")
    return { path, message: `${issue.message}. A check has ${knownKeys(shortFormsSchema, path).join(", ")}` };
  return { path, message: issue.code === "invalid_union" ? `expected ${issue.message}` : issue.message };
}

function urlsOf(endpoints: readonly unknown[]): string[] | undefined {
  const urls = endpoints.flatMap((each) => {
    const url = isMapping(each) ? each.url : undefined;
    return typeof url === "string" && isTunnel(url) ? url : (endpointUrlSchema.safeParse(url).data ?? []);
  });
  return urls.length > 0 && urls.length === endpoints.length ? urls : undefined;
}
