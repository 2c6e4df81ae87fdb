/** Parses `--place`, which means what `place` means in a cluster's file. */
import { findPlace, type Place, suggestPlace } from "../../hub-core/base/config/places.ts";
import { usageError } from "../base/errors.ts";
import { quoted } from "../base/quoted.ts";

export function placeFlag(name: string): Place {
  const place = findPlace(name);
  if (place) return place;
  const nearest = suggestPlace(name);
  const hint = nearest ? ` (did you mean ${nearest}?)` : "";
  throw usageError(`--place ${name} is not known${hint}: give a city, an airport or a cloud region`);
}

/** Many cities share a name, and the wrong one sends clients to the wrong copy. Null if the name has one meaning. */
export function placeNote({ label, others, matched }: Place): string | null {
  if (matched !== "city" || others.length === 0) return null;
  return `the place was read as ${label}. If you mean another, write ${others.map(quoted).join(" or ")}`;
}
