/** A list of tags as one text, for the parameter `tags` and its header. `\,` is a comma within a tag. */

export function splitTags(list: string): string[] {
  return list.split(/(?<!\\),/).flatMap((tag) => tag.replaceAll("\\,", ",").trim() || []);
}

/** No tag ends in a space, so a space can keep a tag's last backslash from escaping the comma after it. */
export function joinTags(tags: readonly string[]): string {
  return tags.map((tag) => tag.replaceAll(",", "\\,").replace(/\\$/, "\\ ")).join();
}
