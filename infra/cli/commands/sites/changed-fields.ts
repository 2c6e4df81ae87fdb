/** Describes what an apply changes about one site, service or cluster, with the keys and units of the sites file. */

import type { DeclarationChange } from "../../../../hub-core/apply/answers.ts";
import { BoundedMap } from "../../../../hub-core/base/bounded-map.ts";
import { inFile } from "../../../../hub-core/base/config/keys/file-form.ts";
import { defaultOf } from "../../../../hub-core/base/config/keys/key.ts";
import { findPlace, type Place } from "../../../../hub-core/base/config/places.ts";
import { withUnit } from "../../../../hub-core/base/config/units.ts";
import { SERVICE } from "../../../../hub-core/services/declaration/keys.ts";

type Field = DeclarationChange["fields"][number];

/** Leaves out what the user did not write: the defaults of a new service, and the coordinates of a place. */
export function changedFields({ action, fields }: DeclarationChange): string[] {
  const hasPlace = fields.some(({ field, to }) => field === "place" && to !== null);
  const isDefault = ({ field, from, to }: Field): boolean =>
    from === null && to === defaultOf(Reflect.get(SERVICE, field))?.toString();
  return fields
    .filter((each) => !isDefault(each) && !(hasPlace && each.field.startsWith("coordinates.")))
    .map(({ field, from, to }) => {
      // Users choose the names of prefixes and headers, which may end like a unit.
      const isMeasured = !field.includes("/") && /^\d+$/.test(to ?? from ?? "");
      const { name: key, unit } = isMeasured ? inFile(field) : { name: field, unit: undefined };
      const text = (value: string | null): string =>
        unit && value ? withUnit(Number(value), unit) : (value ?? "not set");
      const meant = field === "place" && to !== null ? cityMeant(to, fields) : "";
      if (action !== "change") return `${key}: ${text(to ?? from)}${meant}`;
      // A secret or a page is only described, so both sides can look alike.
      return from === to ? `${key}: changed` : `${key}: ${text(from)} → ${text(to)}${meant}`;
    });
}

/** A summary describes every change, and thousands of clusters share a few places. */
const places = new BoundedMap<string, Place | undefined>(1_024);

function cityMeant(typed: string, fields: DeclarationChange["fields"]): string {
  const place = places.getOrInsertComputed(typed, () => findPlace(typed));
  const latitude = fields.find(({ field }) => field === "coordinates.latitude")?.to;
  // A rollback restores stored coordinates, which may come from an earlier list of places.
  const isThere = latitude === undefined || Number(latitude) === place?.coordinates.latitude;
  return place && isThere && place.label !== typed ? ` (${place.label})` : "";
}

/** Names the protection that a site or a service loses. Each loss is one clause, as the guard expects. */
export function failoverLosses({ action, kind, name, fields }: DeclarationChange): string[] {
  if (action !== "change") return [];
  if (fields.some(({ field, from }) => field === "delivery" && from === "dns"))
    return [
      `on Cloudflare, ${name} does not fail over until the site script has it. Run mpreg deploy with delivery: proxy in the sites file`,
    ];
  // A service leaves the rule of one active cluster at once, without the wait of a change.
  if (kind === "service" && fields.some(({ field, from }) => field === "failover" && from === "single_active"))
    return [
      `without single_active, every healthy cluster of ${name} gets requests, also a standby or a former primary`,
    ];
  return fields.some(({ field, to }) => field === "promotion.type" && to === null)
    ? [`without a promotion, a former primary of ${name} is a standby again, also if its data is outdated`]
    : [];
}

export function becomesSingleActive({ action, kind, fields }: DeclarationChange): boolean {
  return (
    action === "change" &&
    kind === "service" &&
    fields.some(({ field, to }) => field === "failover" && to === "single_active")
  );
}

export function failoverWarnings(change: DeclarationChange): string[] {
  const { name } = change;
  const open = `open WebSockets and streams of ${name} stay with their clusters, also in later changes. Restart the application on each cluster to close them`;
  return (becomesSingleActive(change) ? [open] : failoverLosses(change)).map((line) => `warning: ${line}`);
}
