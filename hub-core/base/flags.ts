/** The special versions of flags and the definition of a folder, which hubs and edges share. */

/** The version of a key that does not exist. */
export const ABSENT = "absent";
/** The version of a key whose value is too long for a sync. */
export const TOO_LONG = "long";

/** The part of a key up to its last slash, which is included. */
export function folderOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}

/** The end of the version of a flag whose key is strong. */
export const STRONG = "@strong";
