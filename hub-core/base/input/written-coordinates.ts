/** Parses coordinates in the common notations. */
import type { Coordinates } from "../types.ts";

/** Typographic quotes are escaped, because one character beyond Latin-1 doubles the bundle's memory. */
const ANGLE = String.raw`([+-]?\d{1,3}(?:\.\d+)?)\s*\u00b0?(?:\s*(\d{1,2}(?:\.\d+)?)\s*['\u2032\u2019]\s*(?:(\d{1,2}(?:\.\d+)?)\s*(?:["\u2033\u201d]|''))?)?`;
const SIDE = "([NSEW])";
const BETWEEN = String.raw`(?:\s*[,;/]\s*|\s+)`;
/** Matches `N 40.7 W 74`. */
const SIDE_FIRST = new RegExp(String.raw`^${SIDE}\s*${ANGLE}${BETWEEN}${SIDE}\s*${ANGLE}$`, "i");
/** Matches `40.7° N, 74° W` and `40.7,-74`. */
const SIDE_LAST = new RegExp(String.raw`^(?:geo:)?${ANGLE}\s*${SIDE}?${BETWEEN}${ANGLE}\s*${SIDE}?$`, "i");

/** Matches two numbers with decimal commas, such as `40,7 -74,0` or `48,137, 11,575`. */
const DECIMAL_COMMAS = /^([^,]*\d),(\d[^,]*?)(\s*[;/]\s*|,?\s+)([^,]*\d),(\d[^,]*)$/;

interface Angle {
  readonly degrees: number;
  /** Hemisphere letter (N, S, E or W), or empty. */
  readonly side: string;
}

/**
 * Parses `40.7,-74`, `40.7 -74`, `40.7° N, 74° W` or `40°42'46"N 74°0'22"W`. Returns undefined for an invalid position.
 */
export function writtenCoordinates(text: string): Coordinates | undefined {
  const angles = anglesOf(plain(text));
  if (!angles) return undefined;
  const [first, second] = angles;
  const isReversed = /[EW]/.test(first.side) || /[NS]/.test(second.side);
  const [latitude, longitude] = isReversed ? [second, first] : [first, second];
  if (/[EW]/.test(latitude.side) || /[NS]/.test(longitude.side)) return undefined;
  if (Math.abs(latitude.degrees) > 90 || Math.abs(longitude.degrees) > 180) return undefined;
  return { latitude: latitude.degrees, longitude: longitude.degrees };
}

export function coordinatesLabel({ latitude, longitude }: Coordinates): string {
  return [latitude, longitude].map((degrees) => Number(degrees.toFixed(4))).join(",");
}

/** Strips enclosing brackets and normalizes minus signs, degree signs and commas for `ANGLE`. */
function plain(text: string): string {
  return (
    text
      .trim()
      .replace(/^[([]\s*(.*?)\s*[)\]]$/, "$1")
      .replace(/[\u2212\u2013]/g, "-")
      // Spanish and Portuguese keyboards have the ordinal indicator in place of the degree sign.
      .replaceAll("\u00ba", "\u00b0")
      .replaceAll("\uff0c", ",")
      .replace(DECIMAL_COMMAS, "$1.$2$3$4.$5")
  );
}

function anglesOf(text: string): readonly [Angle, Angle] | undefined {
  const first = SIDE_FIRST.exec(text);
  if (first) return [angleOf(first.slice(2, 5), first[1]), angleOf(first.slice(6, 9), first[5])];
  const last = SIDE_LAST.exec(text);
  return last ? [angleOf(last.slice(1, 4), last[4]), angleOf(last.slice(5, 8), last[8])] : undefined;
}

function angleOf(parts: readonly (string | undefined)[], written = ""): Angle {
  const [degrees = "0", minutes = "0", seconds = "0"] = parts;
  const side = written.toUpperCase();
  const size = Math.abs(Number(degrees)) + Number(minutes) / 60 + Number(seconds) / 3_600;
  return { side, degrees: /[SW]/.test(side) || degrees.startsWith("-") ? -size : size };
}
