/**
 * Matches service versions against npm-style ranges, using the semver package. A pre-release matches only a range that
 * names a pre-release of the same version.
 */
import Range from "semver/classes/range.js";
import { VERSION_NAME } from "./names.ts";

export type VersionMatcher = (version: string | null) => boolean;

/** Unlike strict semver, partial versions such as `2` and `1.2` are accepted. */
const VERSION = /^v?(\d+)(?:\.(\d+))?(?:\.(\d+))?(?=[-+]|$)/;
/** Leading zeros are stripped, because semver rejects them and date versions such as `2024.01.5` have them. */
const LEADING_ZEROS = /(?<![0-9A-Za-z])(v?)0+(?=\d)/g;
/** A pure wildcard range also matches services whose version is missing or is a name. */
const ANY = /^[\s*xX]*$/;
/** Semver ignores the part after `+`, but two releases may differ in nothing else. */
const BUILD = /^[\s=]*[\w.-]+(\+[\w.-]+)\s*$/;

/** Returns a matcher for the range, or null if the range is invalid. */
export function versionRange(text: string): VersionMatcher | null {
  const range = parsed(text);
  if (range === null) return null;
  const isAny = text.split("||").some((alternative) => ANY.test(alternative));
  return (version) => (version === null || !VERSION.test(version) ? isAny : range.test(withThreeNumbers(version)));
}

/** Like `versionRange`, but a name matches only that name, and a single version with a build matches only that build. */
export function versionMatcher(text: string): VersionMatcher | null {
  const inRange = versionRange(text);
  const build = BUILD.exec(text)?.[1];
  if (inRange && build) return (version) => version?.endsWith(build) === true && inRange(version);
  return inRange ?? (VERSION_NAME.test(text) ? (version) => version === text : null);
}

function parsed(text: string): Range | null {
  try {
    return new Range(text.replace(LEADING_ZEROS, "$1"));
  } catch {
    return null;
  }
}

function withThreeNumbers(version: string): string {
  return version
    .replace(VERSION, (_, major, minor = 0, patch = 0) => `${major}.${minor}.${patch}`)
    .replace(LEADING_ZEROS, "$1");
}

/** Names the clusters without a version among those that a rollout has replaced. */
export const NO_VERSION = "(none)";

/** `wanted` is a range, or the exact name of a version that is no number, such as a commit's hash. */
export function hasVersion(wanted: string, offered: string | null): boolean {
  return wanted === (offered ?? NO_VERSION) || versionMatcher(wanted)?.(offered) === true;
}
