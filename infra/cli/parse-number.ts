/** Parses numeric flag values. Every error message starts with the flag and the input. */
import { usageError } from "../base/errors.ts";

interface Bounds {
  readonly least?: number;
  readonly most?: number;
}

/** Dashes and minus signs that word processors and web pages write. */
const OTHER_MINUS = /^[\u2010-\u2015\u2212]/;
const NUMBER = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
/** Digits in groups of three. */
const GROUPED = /^\d{1,3}([,._' \u00A0\u202F]\d{3})+$/;

/** Accepts a decimal point or a decimal comma. `1,000` is rejected because it is ambiguous. */
export function decimal(text: string, flag: string, bounds: Bounds = {}): number {
  const typed = text.trim();
  const value = GROUPED.test(typed) && !typed.includes(".") ? null : numberOf(typed);
  const { least = -Infinity, most = Infinity } = bounds;
  if (value !== null && value >= least && value <= most) return value;
  throw usageError(`${flag} ${text}: a number${rangeOf(bounds)}${withoutGroups(typed)}`);
}

/** Accepts any notation of an integer, such as `200`, `2e3` or `200.0`. */
export function wholeNumber(text: string, flag: string, bounds: Bounds = {}): number {
  const typed = text.trim();
  const value = NUMBER.test(typed) && !GROUPED.test(typed) ? Number(typed) : Number.NaN;
  const { least = 0, most = Number.MAX_SAFE_INTEGER } = bounds;
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw usageError(`${flag} ${text}: a whole number${rangeOf({ ...bounds, least })}${withoutGroups(typed)}`);
}

/** `0.75`, `75%` and `75 %` are the same. */
export function share(text: string, flag: string): number {
  const [, typed = "", percent] = /^(.*?)\s*(%?)$/s.exec(text.trim()) ?? [];
  const value = (numberOf(typed) ?? Number.NaN) / (percent === "%" ? 100 : 1);
  if (value > 0 && value <= 1) return value;
  throw usageError(`${flag} ${text}: a share above 0 and up to 1, as in 0.75 or 75%`);
}

/** `10`, `10%` and `10 %` are the same. */
export function percentage(text: string, flag: string): number {
  return decimal(text.replace(/\s*%\s*$/, ""), flag, { least: 0, most: 100 });
}

const DEGREES = {
  "--lat": { most: 90, sides: "NS", example: "52.52" },
  "--lon": { most: 180, sides: "EW", example: "-0.12" },
} as const;

/** Parses `--lat` and `--lon`. Returns undefined if neither is given. */
export function coordinates(
  lat: string | undefined,
  lon: string | undefined,
): { readonly latitude: number; readonly longitude: number } | undefined {
  if (lat === undefined && lon === undefined) return undefined;
  // Parse each flag first, so that `--lat 52.52,13.4` gets its more specific error.
  const latitude = lat === undefined ? undefined : degrees(lat, "--lat");
  const longitude = lon === undefined ? undefined : degrees(lon, "--lon");
  if (latitude !== undefined && longitude !== undefined) return { latitude, longitude };
  throw usageError("--lat and --lon go together");
}

/** Accepts forms such as `52.52`, `52,52`, `52.52°`, `0.12 W` and `52°31′12″N`. */
export function degrees(text: string, flag: keyof typeof DEGREES): number {
  const { most, sides, example } = DEGREES[flag];
  const typed = text.trim();
  const [, whole = "", minutes = "0", seconds = "0", side] =
    /^([^°′'″"NSEW]*)°?\s*(?:(\d{1,2})\s*[′'])?\s*(?:(\d{1,2}(?:\.\d+)?)\s*[″"])?\s*([NSEW])?$/i.exec(typed) ?? [];
  const value = numberOf(whole.trim());
  const isBeyond = side !== undefined && (!sides.includes(side.toUpperCase()) || /^\D/.test(whole));
  if (value !== null && !isBeyond) {
    const size = Math.abs(value) + Number(minutes) / 60 + Number(seconds) / 3_600;
    const isNegative = whole.trim().replace(OTHER_MINUS, "-").startsWith("-") || side?.toUpperCase() === sides[1];
    if (size <= most) return isNegative ? -size : size;
  }
  const [, lat, lon] = /^(-?\d+(?:\.\d+)?)\s*[,;\s]\s*(-?\d+(?:\.\d+)?)$/.exec(typed) ?? [];
  if (lon !== undefined) throw usageError(`${flag} ${text} has two numbers: give --lat ${lat} --lon ${lon}`);
  throw usageError(`${flag} ${text}: degrees from -${most} to ${most}, as in ${example}`);
}

function numberOf(typed: string): number | null {
  const plain = typed.replace(OTHER_MINUS, "-");
  const pointed = /^[^.,]*,[^.,]*$/.test(plain) ? plain.replace(",", ".") : plain;
  return NUMBER.test(pointed) && Number.isFinite(Number(pointed)) ? Number(pointed) : null;
}

function rangeOf({ least, most }: Bounds): string {
  if (most !== undefined) return ` from ${least ?? 0} to ${most}`;
  return least === undefined || least === 0 ? "" : ` from ${least} on`;
}

function withoutGroups(typed: string): string {
  return GROUPED.test(typed) ? `, written without separators: ${typed.replace(/\D/g, "")}` : "";
}
