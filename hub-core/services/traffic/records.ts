/** The records with which a hub tells the others which services its edges have carried visits to, and with which filters. */
import { id } from "../../base/wire/catalog.ts";
import { bool, type Decoded, list, struct, text, uint } from "../../base/wire/codec.ts";
import { recordKind } from "../../base/wire/record-kind.ts";
import { MAX_EXCLUDED } from "../../catalog/routing/index.ts";
import { USUAL_RULES } from "../record-rules.ts";
import { MAX_FILTER_LENGTH, SEVERAL_VISITORS } from "./filter-reports.ts";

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

export const MAX_FILTERS = 256;
const MAX_TERMS = 16;

/** `at` is the last visit with the filter, and `failedAt` the last one that failed, or 0. */
export const filterUse = struct({
  namespace: id,
  service: id,
  filter: list(struct({ name: id, values: list(text(MAX_FILTER_LENGTH), MAX_EXCLUDED) }), MAX_TERMS),
  visitors: list(uint, SEVERAL_VISITORS),
  at: uint,
  failedAt: uint,
});
export type FilterUse = Decoded<typeof filterUse>;

export const filtersRecord = recordKind({
  ...USUAL_RULES,
  name: "filters",
  tag: 46,
  since: 18,
  key: "filters",
  priority: "normal",
  // Its entries expire by their own times.
  isVoidIfLost: false,
  fields: { filters: list(filterUse, MAX_FILTERS) },
});
