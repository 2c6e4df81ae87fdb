/** Describes what the stored copy holds and what it leaves out, for `GET /api/status`. */
import { TOO_LONG } from "../../../hub-core/base/flags.ts";
import type { Copy } from "./copy.ts";
import { MAX_FLAGS } from "./flag-places.ts";
import { MAX_USED_SERVICES } from "./followed-catalog.ts";

export interface CopyStatus {
  readonly written_at: string;
  /** Null if the copy has the whole catalog. */
  readonly services: { readonly used: number; readonly max: number } | null;
  readonly flags: { readonly used: number; readonly max: number };
  readonly left_out_services: readonly string[];
  readonly left_out_flags: readonly string[];
}

export function describeCopy({ asked_at, answer, flags, contents }: Copy): CopyStatus {
  const covered = answer.catalog.only?.services;
  return {
    written_at: new Date(asked_at).toISOString(),
    services: covered ? { used: covered.length, max: MAX_USED_SERVICES } : null,
    flags: { used: flags.filter(({ value }) => value?.json).length, max: MAX_FLAGS },
    left_out_services: contents?.services.flatMap(({ name, essence }) => (essence === null ? name : [])) ?? [],
    left_out_flags: flags.flatMap(({ key, version }) => (version === TOO_LONG ? key : [])),
  };
}
