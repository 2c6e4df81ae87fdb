/**
 * Gives a registration the defaults of `proxy.protect_visits` (REG-171). They become ordinary fields of the record, so
 * older hubs and backups keep them, and setting or removing the key changes no cluster.
 */
import type { z } from "zod";
import type { Settings } from "../../../../../hub-core/base/config/index.ts";
import { headersSchema } from "../../../../../hub-core/base/input/http-schemas.ts";
import type { registrationSchema } from "../../../../../hub-core/catalog/registry/index.ts";

type Written = z.output<typeof registrationSchema>;

export function withVisitDefaults(written: Written, { protectsVisits, isSet }: Settings["proxy"]): Written {
  const { health_check: check, ttl_ms, deregister_after_ms, metadata } = written;
  // Consul's API registers through the same operation, and its checks keep Consul's meaning.
  if (!protectsVisits || !check || metadata?.consul !== undefined) return written;
  // An application that insists on https would redirect before it runs its health page, and a redirect passes.
  const headers = { "x-forwarded-proto": "https", ...check.headers };
  // Without heartbeats, nothing would register the cluster again.
  const isKept = ttl_ms === undefined && deregister_after_ms === undefined && !isSet.deregisterAfter;
  return {
    ...written,
    // A backup with too many headers could not be restored.
    ...(headersSchema.safeParse(headers).success && { health_check: { ...check, headers } }),
    ...(isKept && { deregister_after_ms: 0 }),
  };
}
