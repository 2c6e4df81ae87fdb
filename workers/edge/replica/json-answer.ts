/** A hub's answer to a sync as JSON, in which it travels between edges and is stored. */
import type { AnswerTo } from "../../../hub-core/hub/index.ts";

export type SyncAnswer = AnswerTo<"edge-sync">;

interface JsonCatalog extends Omit<AnswerTo<"mirror">, "whole" | "changes"> {
  /** Both in base64. */
  readonly whole: string | null;
  readonly changes: string;
}

export interface JsonAnswer extends Omit<SyncAnswer, "catalog"> {
  readonly catalog: JsonCatalog | null;
}

export function toJson({ catalog, ...rest }: SyncAnswer): JsonAnswer {
  if (!catalog) return { ...rest, catalog };
  const { whole, changes } = catalog;
  return { ...rest, catalog: { ...catalog, whole: whole?.toBase64() ?? null, changes: changes.toBase64() } };
}

export function fromJson({ catalog, ...rest }: JsonAnswer): SyncAnswer {
  if (!catalog) return { ...rest, catalog };
  const { whole, changes } = catalog;
  return {
    ...rest,
    catalog: {
      ...catalog,
      whole: whole === null ? null : Uint8Array.fromBase64(whole),
      changes: Uint8Array.fromBase64(changes),
    },
  };
}
