/** One word for a POSIX shell. */
export function quoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** A command line of a systemd unit. systemd expands `%` everywhere, and `$` in all words but the program's path. */
export function unitCommand(words: readonly string[]): string {
  return words.map((word, i) => JSON.stringify(word).replace(i === 0 ? /%/g : /[%$]/g, "$&$&")).join(" ");
}
