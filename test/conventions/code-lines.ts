/** Prints the lines of source in each folder, to two levels, beside those of the previous release. */
import { spawnSync } from "node:child_process";
import { PREVIOUS_RELEASE } from "../released/previous-release.ts";
import { root } from "./source-files.ts";

/** A line that is blank or only a comment does not count. */
const CODE = String.raw`^\s*[^[:space:]/*]`;
const SOURCE = ["*.ts", "*.tsx", ":!*.test.ts", ":!*.test-helper.ts", ":!test", ":!examples", ":!vitest.config.ts"];
const ALL = "all";

/** Without a commit, counts the working tree. A commit that a shallow clone lacks has no lines. */
function linesByFolder(commit?: string): Map<string, number> {
  const where = commit ?? "--untracked";
  const { stdout } = spawnSync("git", ["grep", "--count", "-E", "-e", CODE, where, "--", ...SOURCE], {
    cwd: root,
    encoding: "utf8",
  });
  const lines = new Map<string, number>();
  for (const [, path = "", count] of stdout.matchAll(/([^:\n]+):(\d+)$/gm)) {
    const [top = "", second] = path.split("/").slice(0, -1);
    for (const folder of second ? [ALL, top, `${top}/${second}`] : [ALL, top])
      lines.set(folder, (lines.get(folder) ?? 0) + Number(count));
  }
  return lines;
}

function row(label: string, ...cells: readonly (string | number | undefined)[]): string {
  return label.padEnd(20) + cells.map((cell) => (cell?.toLocaleString("en") ?? "-").padStart(10)).join("");
}

const before = linesByFolder(PREVIOUS_RELEASE);
const now = linesByFolder();
const folders = [...new Set([...before.keys(), ...now.keys()])].filter((folder) => folder !== ALL).sort();
console.log(row("folder", PREVIOUS_RELEASE, "now"));
for (const folder of [...folders, ALL])
  console.log(row(folder.replace(/.*\//, "  "), before.get(folder), now.get(folder)));
