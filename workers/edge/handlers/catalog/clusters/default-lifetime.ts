/**
 * Keeps a checked cluster without heartbeats in the catalog, as a declared one is kept (REG-171). The default becomes an
 * ordinary field of the record, so backups keep it.
 */
import type { z } from "zod";
import type { Settings } from "../../../../../hub-core/base/config/index.ts";
import type { registrationSchema } from "../../../../../hub-core/catalog/registry/index.ts";

type Written = z.output<typeof registrationSchema>;

export function withDefaultLifetime(written: Written, { removesChecked }: Settings["proxy"]): Written {
  const { health_check: check, ttl_ms, deregister_after_ms, metadata } = written;
  // Consul's API registers through the same operation, and its checks keep Consul's meaning.
  if (!check || metadata?.consul !== undefined) return written;
  // Without heartbeats, nothing would register the cluster again.
  const isKept = ttl_ms === undefined && deregister_after_ms === undefined && !removesChecked;
  return isKept ? { ...written, deregister_after_ms: 0 } : written;
}
