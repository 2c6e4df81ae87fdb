/** The settings of a Service, from its annotations. */

import { z } from "zod";
import { byLabel } from "../../hub-core/base/cluster-labels.ts";
import { LAST_TIER } from "../../hub-core/base/input/ranking-metadata.ts";
import { endpointUrlSchema, idSchema, tagSchema, versionSchema } from "../../hub-core/base/input/schemas.ts";
import { urlOf } from "../../hub-core/base/network/endpoint-address.ts";
import type { DeclaredCheck } from "../../hub-core/services/declaration/declaration.ts";
import { readCheck } from "../../hub-core/services/files/check.ts";
import type { Port, Service } from "./objects.ts";

export const PREFIX = "mpreg.dev/";
export const MAX_ENDPOINTS = 16;
const SCHEMES = ["http", "https", "tcp", "tls", "grpc", "grpcs"] as const;
type Scheme = (typeof SCHEMES)[number];
const SCHEME_OF_PORT: Readonly<Record<number, Scheme>> = { 80: "http", 8080: "http", 443: "https", 8443: "https" };

const whole = (least: number, most: number) =>
  z.string().regex(/^\d+$/, "expected a whole number").transform(Number).pipe(z.int().min(least).max(most));

/**
 * Parses a list annotation. Multi-line text has one item per line, which may contain commas. A single line is split at
 * commas.
 */
const list = (item: z.ZodType<string, string>, most: number) =>
  z
    .string()
    .transform((text) => text.split(text.includes("\n") ? "\n" : ",").map((each) => each.trim()))
    .transform((items) => [...new Set(items)].filter((each) => each !== ""))
    .pipe(z.array(item).max(most));

/** A check as the files have it: a path, a URL, or a mapping in YAML or JSON. */
function checkIn(text: string, context: z.RefinementCtx): DeclaredCheck {
  const read = readCheck(/^(\/|https?:\/\/)/i.test(text) ? JSON.stringify(text) : text);
  if (read.ok) return read.value;
  context.addIssue(read.errors.map(({ message }) => message).join("; "));
  return z.NEVER;
}

/** Returns `tcp`, `none`, `grpc` or `grpc/SERVICE`, or an HTTP check with a path. */
function healthIn(text: string, context: z.RefinementCtx): string | DeclaredCheck {
  const named = text.replace(/^\w+/, (word) => word.toLowerCase());
  if (/^(tcp|none|grpc(\/\S*)?)$/.test(named)) return named;
  const check = /^\/\S*$|:\s|^\{/.test(text) ? checkIn(text, context) : null;
  if (check === null || check.url !== undefined)
    context.addIssue("expected a path such as /health, a mapping with a path, or tcp, grpc, grpc/SERVICE or none");
  return check ?? z.NEVER;
}

const annotationsSchema = z.strictObject({
  service: idSchema,
  version: versionSchema.optional(),
  tags: list(tagSchema, 32).optional(),
  weight: whole(0, 1_000_000).optional(),
  priority: whole(0, LAST_TIER).optional(),
  ...byLabel(() => idSchema.optional()),
  port: z.string().optional(),
  scheme: z.string().toLowerCase().pipe(z.enum(SCHEMES)).optional(),
  endpoint: list(endpointUrlSchema, MAX_ENDPOINTS).optional(),
  health: z.string().transform(healthIn).default("tcp"),
  "health-port": whole(1, 65_535).optional(),
  check: z.string().transform(checkIn).optional(),
  ttl: z
    .string()
    .overwrite((text) => text.replace(/\s*s$/i, ""))
    .regex(/^\d+$/, "expected a number of seconds")
    .pipe(whole(6, 86_400))
    .default(30),
  drain: z.stringbool().default(false),
  tunnel: z.stringbool().default(false),
});

export interface Settings extends Omit<z.output<typeof annotationsSchema>, "port" | "scheme"> {
  readonly port: Port;
  readonly scheme: Scheme;
  /** A scheme that follows only from the port's number is a guess. */
  readonly schemeFrom: "annotation" | "name" | "number";
}

export function isAnnotated({ metadata }: Service): boolean {
  return metadata.annotations?.[`${PREFIX}service`] !== undefined;
}

export function settingsOf({ metadata, spec }: Service): Settings | { readonly mistake: string } {
  const written = Object.entries(metadata.annotations ?? {})
    // Helm charts write an empty string for a value that is not set.
    .filter(([key, value]) => key.startsWith(PREFIX) && value.trim() !== "")
    // Do not trim `tags`. A trailing line break keeps a single tag from being split at its commas.
    .map(([key, value]) => [key.slice(PREFIX.length), key === `${PREFIX}tags` ? value : value.trim()]);
  const parsed = annotationsSchema.safeParse({ service: metadata.name, ...Object.fromEntries(written) });
  if (!parsed.success) return { mistake: parsed.error.issues.map(describe).join("; ") };
  const { port: named, scheme } = parsed.data;
  const ports = (spec.ports ?? []).filter(({ protocol = "TCP" }) => protocol === "TCP");
  // A Service without pods need not list a port.
  if (spec.selector === undefined && !spec.ports?.length)
    ports.push({ port: Number(/^\d{1,5}$/.exec(named ?? "")) || (scheme === "http" ? 80 : 443) });
  const port =
    named === undefined ? ports[0] : ports.find(({ name, port }) => name === named || String(port) === named);
  if (port === undefined) return { mistake: `the Service has no TCP port${named === undefined ? "" : ` ${named}`}` };
  const settings: Settings = {
    ...parsed.data,
    port,
    ...(scheme ? { scheme, schemeFrom: "annotation" } : schemeOf(port)),
  };
  const obstacle = settings.tunnel ? tunnelObstacle(spec, settings) : null;
  return obstacle === null ? settings : { mistake: `${PREFIX}tunnel ${obstacle}` };
}

/** A tunnel leads only to the Service itself, because its author must not choose other addresses for the agent. */
function tunnelObstacle({ type }: Service["spec"], { endpoint, check, scheme, schemeFrom }: Settings): string | null {
  if (endpoint !== undefined) return `leads to the Service itself. Remove ${PREFIX}endpoint`;
  if (type === "ExternalName") return "leads only to pods, and this Service is an ExternalName";
  if (check !== undefined) return `does not carry the checks of hubs. Use ${PREFIX}health instead of ${PREFIX}check`;
  return scheme.startsWith("http") || schemeFrom === "number"
    ? null
    : `carries only HTTP, and the port's scheme is ${scheme}`;
}

/** The address to which the agent sends a tunnel's requests. Kubernetes spreads them over the ready pods. */
export function innerUrlOf({ metadata, spec: { clusterIP = "None" } }: Service, { scheme, port }: Settings): string {
  const isSecure = scheme === "https";
  // A certificate is for the name, and a headless Service has nothing else.
  const host = isSecure || clusterIP === "None" ? `${metadata.name}.${metadata.namespace}.svc` : clusterIP;
  return urlOf({ scheme: isSecure ? "https" : "http", host, port: port.port });
}

function describe(issue: z.core.$ZodIssue): string {
  if (issue.code !== "unrecognized_keys") return `${PREFIX}${String(issue.path[0])}: ${issue.message}`;
  return `${PREFIX}${issue.keys[0]} is unknown: expected one of ${Object.keys(annotationsSchema.shape).join(", ")}`;
}

/** By convention, the name of a port begins with its protocol, as in `grpc-api`. */
function schemeOf({ appProtocol, name, port }: Port): Pick<Settings, "scheme" | "schemeFrom"> {
  const named = (word: string | undefined): Scheme | undefined =>
    SCHEMES.find((scheme) => scheme === word?.toLowerCase().replace("kubernetes.io/ws", "http"));
  const scheme = named(appProtocol) ?? named(name?.split("-")[0]);
  return scheme ? { scheme, schemeFrom: "name" } : { scheme: SCHEME_OF_PORT[port] ?? "tcp", schemeFrom: "number" };
}
