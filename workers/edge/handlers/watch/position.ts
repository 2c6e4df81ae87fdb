/**
 * A watch position, which is also the SSE event id. For strong keys it is the group's revision. For hubs and clusters
 * it is `version@hub`, because each hub numbers its own catalog. A combined watch joins both with a comma.
 */
import type { HubId } from "../../../../hub-core/base/types.ts";
import { idSchema } from "../../filters/http/index.ts";

export const KINDS = ["hubs", "clusters", "state"] as const;
export type Kind = (typeof KINDS)[number];

/** A null `hubId` means the hub that normally serves the client. */
export interface CatalogPosition {
  readonly hubId: HubId | null;
  readonly version: number;
}

/** A null part starts at the present. */
export interface Position {
  readonly state: number | null;
  readonly catalog: CatalogPosition | null;
}

export const FROM_NOW: Position = { state: null, catalog: null };

const REVISION = /^\d{0,15}$/;
const VERSION = /^(\d{1,15})(?:@(.+))?$/;

/** Returns null if `text` is not a valid position for `kinds`. An empty part starts at the present. */
export function parsePosition(text: string, kinds: readonly Kind[]): Position | null {
  const withState = kinds.includes("state");
  const withCatalog = kinds.some((kind) => kind !== "state");
  const parts = text.split(",");
  // A single number is the catalog version, and keys start at the present. "0" starts both from the beginning.
  if (withState && withCatalog && /^\d+$/.test(text)) parts.unshift(text === "0" ? text : "");
  if (parts.length !== Number(withState) + Number(withCatalog)) return null;
  const revision = withState ? (parts[0] as string) : "";
  const version = withCatalog ? (parts.at(-1) as string) : "";
  const [found, number, hubId = null] = VERSION.exec(version) ?? [];
  if (!REVISION.test(revision) || (version !== "" && found === undefined)) return null;
  if (hubId !== null && !idSchema.safeParse(hubId).success) return null;
  return {
    state: revision === "" ? null : Number(revision),
    catalog: found === undefined ? null : { hubId, version: Number(number) },
  };
}
