/** The bodies that register a service or a check. Each field takes effect, is refused, or is marked as having no meaning. */
import { z } from "zod";
import { idSchema } from "../../../hub-core/base/input/schemas.ts";
import { checkOf, checkSchema, isEmpty, scopeFields } from "./check-definition.ts";
import { ConsulError, notSupported } from "./http.ts";
import { isBlank, knownFields, parseBody } from "./input.ts";
import { type Check, MAX_CHECKS, type Service } from "./service.ts";

// The schema is lazy, so that it costs nothing when a Worker starts.
const serviceSchema = z.lazy(() => {
  const Address = z.string().default("");
  const Port = z.int().min(0).max(65_535).default(0);
  const unread = z.unknown().optional();
  return knownFields({
    ...scopeFields(),
    ID: z.string().optional(),
    Name: idSchema.optional(),
    Tags: z.array(z.string()).default([]),
    Address,
    Port,
    TaggedAddresses: z.record(z.string(), knownFields({ Address, Port })).default({}),
    Meta: z.record(z.string(), z.string()).default({}),
    Weights: knownFields({ Passing: z.int().min(1).max(65_535), Warning: Port }).optional(),
    EnableTagOverride: z.boolean().default(false),
    Check: checkSchema.optional(),
    Checks: z.array(checkSchema).max(MAX_CHECKS).default([]),
    Kind: unread,
    Proxy: unread,
    Connect: knownFields({ Native: z.boolean().optional(), SidecarService: unread }).optional(),
    SocketPath: unread,
    Ports: unread,
    // This has no meaning here, because routing knows where each node is.
    Locality: unread,
  });
});

/** `namespace` is the one that the body names. */
type Scoped<T> = T & { readonly namespace: string | undefined };

/** Parses the body of `agent/service/register`. */
export function parseService(bytes: Uint8Array): Scoped<{ readonly service: Service }> {
  const body = parseBody(bytes, serviceSchema);
  const { Name: name, ID: id = name, Check, Checks, Connect } = body;
  if (name === undefined || id === undefined) throw new ConsulError(400, "Missing service name");
  if (body.Kind || !isBlank(body.Proxy) || Connect?.Native || Connect?.SidecarService)
    throw notSupported("Consul's service mesh (Kind, Proxy, Connect)");
  const other = (["SocketPath", "Ports"] as const).find((field) => !isBlank(body[field]));
  if (other) throw notSupported(`services with ${other}`, "Register each port as a service, with Address and Port.");
  const defined = [...(Check ? [Check] : []), ...Checks].filter((check) => !isEmpty(check));
  const checks = defined.map((check, i) => {
    if ((check.ServiceID ?? id) !== id)
      throw new ConsulError(400, "Invalid check: its ServiceID names another service");
    const defaultId = defined.length === 1 ? `service:${id}` : `service:${id}:${i + 1}`;
    return checkOf(check, check.CheckID ?? check.ID ?? defaultId, check.Name ?? `Service '${name}' check`);
  });
  const service: Service = {
    id,
    name,
    tags: body.Tags,
    address: body.Address,
    port: body.Port,
    meta: body.Meta,
    weights: body.Weights ?? { Passing: 1, Warning: 1 },
    ...(!isBlank(body.TaggedAddresses) && { taggedAddresses: body.TaggedAddresses }),
    ...(body.EnableTagOverride && { enableTagOverride: true }),
    checks,
  };
  return { service, namespace: body.Namespace };
}

/** Parses the body of `agent/check/register`. */
export function parseCheck(bytes: Uint8Array): Scoped<{ readonly serviceId: string; readonly check: Check }> {
  const body = parseBody(bytes, checkSchema);
  if (body.Name === undefined) throw new ConsulError(400, "Missing check name");
  if (body.ServiceID === undefined) throw notSupported("checks of a whole node", "Give the check a ServiceID.");
  const check = checkOf(body, body.ID ?? body.CheckID ?? body.Name, body.Name);
  return { serviceId: body.ServiceID, check, namespace: body.Namespace };
}
