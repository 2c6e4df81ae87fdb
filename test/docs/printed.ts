/** Whether an output is what a page quotes. */

/** Each quoted line is a line of the output, and they come in this order. */
export function isPrinted(quoted: string, output: string): boolean {
  const lines = output.split("\n");
  let from = 0;
  for (const line of quoted.split("\n").filter((each) => !/^[\s…]*$/.test(each))) {
    const pattern = patternOf(line);
    const found = lines.findIndex((candidate, index) => index >= from && pattern.test(candidate));
    if (found < 0) return false;
    from = found + 1;
  }
  return true;
}

/** Builds a pattern that ignores column widths and the values of numbers. */
function patternOf(line: string): RegExp {
  const parts = line.trim().split(/(\s+|…|\d+(?:[.:]\d+)*)/);
  const pattern = parts.map((part) => {
    if (/^\s+$/.test(part)) return "\\s+";
    if (part === "…") return ".*";
    if (/^\d/.test(part)) return "\\d+(?:[.:]\\d+)*";
    return part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  });
  return new RegExp(`^\\s*${pattern.join("")}\\s*$`);
}
