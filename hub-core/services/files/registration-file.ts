/** The file of `mpreg register`: a cluster file, a cluster's description alone, or the body of `POST /api/clusters`. */

import { z } from "zod";
import { byLabel } from "../../base/cluster-labels.ts";
import { dotted, MAX_ERRORS, type Parsed } from "../../base/config/config-error.ts";
import type { Values } from "../../base/config/keys/key.ts";
import { LONG_ONLY, shortFormsSchema, withLongForms } from "../../base/config/keys/short-forms.ts";
import { readFile } from "../../base/config/read-file.ts";
import { located, schemaErrors, withinUnion } from "../../base/config/schema-errors.ts";
import type { Environment } from "../../base/config/variables.ts";
import { readYaml, topLevelKeys } from "../../base/config/yaml-source.ts";
import { checkFields } from "../../base/input/http-schemas.ts";
import {
  endpointUrlSchema,
  httpUrlSchema,
  idSchema,
  offerFields,
  strictCoordinatesSchema,
} from "../../base/input/schemas.ts";
import type { registrationSchema } from "../../catalog/registry/index.ts";
import { clusterSchema, withoutTunnel } from "./cluster-description.ts";
import { clusterFileContradictions, clusterFileSchema, registrationIn } from "./cluster-file.ts";

/** `services` may be missing in each format, because `--service` can name them. */
const services = clusterFileSchema.shape.services.optional();
const wholeFile = clusterFileSchema.extend({ services });
const descriptionAlone = clusterSchema.extend({ services });

/**
 * This schema only converts values to their types, and finds unknown keys. The values are left to the edge, which may
 * run a release with different rules.
 */
const apiBody = z.strictObject({
  ...shortFormsSchema.shape,
  cluster_id: idSchema,
  region: idSchema,
  coordinates: strictCoordinatesSchema,
  endpoints: z.array(z.union([endpointUrlSchema, z.strictObject({ url: endpointUrlSchema, weight: z.number() })])),
  services: z.array(z.strictObject({ name: idSchema, ...offerFields, healthy: z.boolean() })),
  health_check: z.strictObject({ url: httpUrlSchema, ...checkFields }),
  ttl_ms: z.number(),
  deregister_after_ms: z.number(),
  ...byLabel(() => idSchema),
  namespace: idSchema,
  metadata: z.unknown(),
} satisfies Record<keyof typeof registrationSchema.shape, z.ZodType>);

const API_ONLY = [...LONG_ONLY, "metadata", "healthy"];
const AGENT_KEYS = ["health", "load", "edges", "token", "token_file", "agent"];

/** Returns the body of `POST /api/clusters` without short forms, so that flags can replace its fields. */
export function readRegistration(text: string, env: Environment): Parsed<unknown> {
  const keys = topLevelKeys(text);
  if (keys.includes("cluster")) {
    const read = readFile(text, env, "cluster", wholeFile, [], ({ services = [], ...rest }) => [
      ...withoutTunnel(rest.cluster, ["cluster"]),
      ...clusterFileContradictions({ ...rest, services }),
    ]);
    return read.ok ? { ok: true, value: registrationIn(read.value.cluster, read.value.services ?? []) } : read;
  }
  if (keysIn(text, API_ONLY).length > 0 || !keys.includes("id")) return readApiBody(text, env);
  const read = readFile(text, env, "cluster", descriptionAlone, [], ({ services = [], ...cluster }) => [
    ...withoutTunnel(cluster, []),
    ...clusterFileContradictions({ cluster, services }, []),
  ]);
  return read.ok ? { ok: true, value: registrationIn(read.value, read.value.services ?? []) } : read;
}

/** The keys of a valid file that only an agent acts on. */
export function agentKeysIn(text: string): string[] {
  return keysIn(text, AGENT_KEYS);
}

/** Searches the top level and the services. */
function keysIn(text: string, wanted: readonly string[]): string[] {
  const file = readYaml(text, null, z.unknown()).value as { readonly services?: unknown } | null;
  const parts = [file, ...(Array.isArray(file?.services) ? file.services : [])];
  return wanted.filter((key) => parts.some((part) => Object.hasOwn(part ?? {}, key)));
}

function readApiBody(text: string, env: Environment): Parsed<unknown> {
  const source = readYaml(text, env, apiBody);
  // The edge would refuse an empty file, a list or a text without naming the file.
  if (typeof source.value !== "object" || source.value === null || Array.isArray(source.value))
    return readFile(text, env, "cluster", wholeFile, [], () => []);
  const origin = { source, overrides: [] };
  const issues = apiBody.safeParse(source.value).error?.issues.flatMap(unknownKeysIn) ?? [];
  const errors = [
    ...source.errors,
    ...source.unusable.map(({ error }) => error),
    ...schemaErrors(apiBody, issues.slice(0, MAX_ERRORS), source.value, origin),
  ];
  if (errors.length > 0) return { ok: false, errors: errors.slice(0, MAX_ERRORS) };
  const expanded = withLongForms(source.value);
  const { check, endpoints } = (source.value ?? {}) as Values;
  // If only `--endpoint` names the endpoints, the caller resolves the check.
  if (expanded.ok)
    return { ok: true, value: check && !endpoints ? { ...(expanded.body as Values), check } : expanded.body };
  const faults = expanded.faults.map(({ path, message, nearest }) =>
    located(origin, path, { value: "", expected: "", message: `${dotted(path)}: ${message}`, nearest: nearest?.() }),
  );
  return { ok: false, errors: faults };
}

function unknownKeysIn(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  return withinUnion(issue).filter(({ code }) => code === "unrecognized_keys");
}
