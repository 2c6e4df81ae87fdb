import type { Refusal } from "../../../base/problem.ts";
import { type ClusterRecord, recordKeys } from "../../../base/wire/catalog.ts";
import { recordSize } from "../records/own-log.ts";
import { spaceOf } from "./occupancy.ts";
import { checkSize } from "./registration.ts";

/** Returns the record's encoded size, and the part of the catalog's space that it takes. */
export function footprintOf(record: ClusterRecord): { readonly bytes: number; readonly space: number } | Refusal {
  return (
    checkSize(record) ?? {
      bytes: Number(recordSize(recordKeys.cluster(record.clusterId), record)),
      space: spaceOf(record),
    }
  );
}
