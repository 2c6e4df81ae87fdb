/** The definition of a check in a request body. Each field takes effect, is refused, or is marked as having no meaning. */
import { z } from "zod";
import { endpointUrlSchema } from "../../../hub-core/base/input/schemas.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { ConsulError, notSupported } from "./http.ts";
import { duration, isBlank, knownFields } from "./input.ts";
import { type Check, type Probe, STATUSES } from "./service.ts";

const SHORTEST_INTERVAL_MS: DurationMs = 1_000;
const OTHER_CHECKS = [
  "Args",
  "ScriptArgs",
  "Script",
  "DockerContainerID",
  "AliasService",
  "AliasNode",
  "UDP",
  "H2PING",
  "OSService",
] as const;

/** The fields that services and checks share. The token of the request counts, as in Consul. */
export function scopeFields() {
  return {
    Namespace: z.string().optional(),
    Partition: z.literal("default", "MPREG has no admin partitions").optional(),
    Token: z.unknown().optional(),
  };
}

// The schema is lazy, so that it costs nothing when a Worker starts.
export const checkSchema = z.lazy(() => {
  const count = z.int().min(0).optional();
  const unread = z.unknown().optional();
  return knownFields({
    ...scopeFields(),
    ID: z.string().optional(),
    CheckID: z.string().optional(),
    ServiceID: z.string().optional(),
    Name: z.string().optional(),
    Notes: z.string().default(""),
    Status: z.enum(STATUSES).default("critical"),
    TTL: duration().default(0),
    Interval: duration().default(0),
    Timeout: duration().default(0),
    DeregisterCriticalServiceAfter: duration().default(0),
    SuccessBeforePassing: count,
    FailuresBeforeWarning: count,
    FailuresBeforeCritical: count,
    HTTP: z
      .string()
      .regex(/^https?:\/\//i, "expected a URL that begins with http:// or https://")
      .optional(),
    Method: z.string().default("GET"),
    Header: z.record(z.string(), z.array(z.string())).default({}),
    Body: z.string().optional(),
    DisableRedirects: z.boolean().default(false),
    TLSServerName: z.string().optional(),
    TLSSkipVerify: z.boolean().default(false),
    TCP: z.string().optional(),
    TCPUseTLS: z.boolean().default(false),
    GRPC: z.string().optional(),
    GRPCUseTLS: z.boolean().default(false),
    ...(Object.fromEntries(OTHER_CHECKS.map((name) => [name, unread])) as Record<OtherCheck, typeof unread>),
    // These have no meaning here. The first two belong to checks that are refused, and outputs are always short.
    Shell: unread,
    H2PingUseTLS: unread,
    OutputMaxSize: unread,
  });
});
type OtherCheck = (typeof OTHER_CHECKS)[number];
type CheckBody = z.output<typeof checkSchema>;

/** Several clients send `"Check": {}` for a service without checks. */
export function isEmpty(check: CheckBody): boolean {
  return !(check.TTL || check.Interval || targetOf(check) || OTHER_CHECKS.some((field) => !isBlank(check[field])));
}

export function checkOf(body: CheckBody, id: string, name: string): Check {
  const other = OTHER_CHECKS.find((field) => !isBlank(body[field]));
  if (other) throw notSupported(`checks with ${other}`, "Use TTL, HTTP, TCP or GRPC.");
  const { Status: status, Notes: notes, DeregisterCriticalServiceAfter: deregisterAfterMs } = body;
  const common = { id, name, status, notes, output: "", deregisterAfterMs };
  const target = targetOf(body);
  if (target === null && body.TTL > 0) return { ...common, type: "ttl", ttlMs: body.TTL };
  if (target === null || body.TTL > 0 || body.Interval === 0)
    throw invalid("give either a TTL, or an Interval with one of HTTP, TCP and GRPC");
  const issue = endpointUrlSchema.safeParse(target.url).error?.issues[0];
  if (issue) throw invalid(`its address is not valid (${issue.message})`);
  const probe: Probe = {
    url: target.url,
    intervalMs: Math.max(SHORTEST_INTERVAL_MS, body.Interval),
    timeoutMs: body.Timeout || 10_000,
    method: body.Method.toUpperCase(),
    headers: Object.entries(body.Header).flatMap(([header, values]) => values.map((value) => [header, value] as const)),
    body: body.Body ?? null,
    verifiesTls: !body.TLSSkipVerify || !/^(https|tls|grpcs)/i.test(target.url),
    ...(body.TLSServerName !== undefined && { serverName: body.TLSServerName }),
    ...(body.DisableRedirects && { ignoresRedirects: true }),
    ...thresholdsOf(body),
  };
  return { ...common, type: target.type, probe };
}

function thresholdsOf(body: CheckBody): Pick<Probe, "thresholds"> {
  const passing = body.SuccessBeforePassing || 1;
  const critical = body.FailuresBeforeCritical || 1;
  const warning = body.FailuresBeforeWarning || critical;
  if (warning > critical) throw invalid("FailuresBeforeWarning must not exceed FailuresBeforeCritical");
  return passing > 1 || critical > 1 ? { thresholds: { passing, warning, critical } } : {};
}

function targetOf({ HTTP, TCP, TCPUseTLS, GRPC, GRPCUseTLS }: CheckBody): { type: string; url: string } | null {
  const withHost = (address: string): string => address.replace(/^:/, "localhost:");
  if (HTTP) return { type: "http", url: HTTP };
  if (TCP) return { type: "tcp", url: `${TCPUseTLS ? "tls" : "tcp"}://${withHost(TCP)}` };
  return GRPC ? { type: "grpc", url: `${GRPCUseTLS ? "grpcs" : "grpc"}://${withHost(GRPC)}` } : null;
}

function invalid(reason: string): ConsulError {
  return new ConsulError(400, `Invalid check: ${reason}`);
}
