/** The record with which a hub tells the others which services its edges have carried visits to. */
import { id } from "../../base/wire/catalog.ts";
import { bool, type Decoded, list, struct, uint } from "../../base/wire/codec.ts";
import { recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../record-rules.ts";

export const MAX_VISITED = 256;

/** `isOfCallers` marks the last request of plain `/proxy`, which has an entry of its own. */
export const lastVisit = struct({ namespace: id, service: id, at: uint, isOfCallers: bool });
export type LastVisit = Decoded<typeof lastVisit>;

export const visitsRecord = recordKind({
  ...USUAL_RULES,
  name: "visits",
  tag: 45,
  since: 17,
  key: "visits",
  priority: "normal",
  isVoidIfLost: true,
  fields: { visits: list(lastVisit, MAX_VISITED) },
});
