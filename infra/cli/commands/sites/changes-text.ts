/** The difference that an apply or a rollback prints. */
import type { DeclarationChange } from "../../../../hub-core/apply/answers.ts";
import { counted } from "../../../base/plural.ts";
import { visibleLine } from "../../visible.ts";
import { changedFields } from "./changed-fields.ts";

const SIGNS: Readonly<Record<DeclarationChange["action"], string>> = { add: "+", change: "~", remove: "-" };
const MOST_ALIKE = 20;
const EXAMPLES = 3;
/** A value that only this many changes have may be a mistake, so those changes are printed with their names. */
const RARE = 3;
/** A number that takes more values than this is a counter, such as the last part of an address. */
const MOST_NUMBERS = 20;
const NUMBER = /\d+/g;

/** Unless `all` is set, many changes of the same kind to the same fields are summarised after a few examples. */
export function changeLines(changes: readonly DeclarationChange[], all = false): string[] {
  const keyOf = ({ action, kind, fields }: DeclarationChange): string =>
    [action, kind, ...fields.map(({ field }) => field).sort()].join(" ");
  const groups = all ? [] : [...Map.groupBy(changes, keyOf).values()];
  const replaced = new Map(groups.flatMap(summaryOf));
  return changes.flatMap(
    (change) =>
      replaced.get(change) ?? block(`${SIGNS[change.action]} ${change.kind} ${change.name}`, changedFields(change)),
  );
}

function block(headline: string, lines: readonly string[]): string[] {
  return [headline, ...lines.map((line) => `    ${visibleLine(line)}`)];
}

/** The lines to print in place of each summarised change. The first one gets the summary, which has all their values. */
function summaryOf(alike: readonly DeclarationChange[]): [DeclarationChange, string[]][] {
  if (alike.length <= MOST_ALIKE) return [];
  // A mistyped name shows up as an addition or a removal.
  const values = alike.map((change) => [
    ...(change.action === "change" ? [] : [`name: ${change.name}`]),
    ...changedFields(change),
  ]);
  const patterns = patternsOf(values.flat());
  const described = alike.map((change, i) => ({
    change,
    lines: (values[i] as string[]).map((line) => patterns.get(line) as string),
  }));
  const counts = countsOf(described.flatMap(({ lines }) => lines));
  const usual = described.filter(({ lines }) => lines.every((line) => (counts.get(line) as number) > RARE));
  if (usual.length <= MOST_ALIKE) return [];
  const rest = usual.slice(EXAMPLES);
  const { action, kind } = alike[0] as DeclarationChange;
  const shown = [...countsOf(rest.flatMap(({ lines }) => lines))].map(([line, count]) =>
    count === rest.length ? line : `${line} (${count} of them)`,
  );
  const byKey = [...Map.groupBy(shown, (line) => line.split(": ", 1)[0]).values()].flat();
  const summary = block(`${SIGNS[action]} ${counted(rest.length, `more ${kind}`)}, which --all lists`, byKey);
  return rest.map(({ change }, i) => [change, i === 0 ? summary : []]);
}

/** Maps each line to itself with its counters as ranges, such as `endpoints: http://10.0.0.{1–250}:8080`. */
function patternsOf(lines: readonly string[]): Map<string, string> {
  const patterns = new Map<string, string>();
  for (const similar of Map.groupBy(new Set(lines), (line) => line.replace(NUMBER, "0")).values()) {
    const numbers = similar.map((line): string[] => line.match(NUMBER) ?? []);
    const ranges = (numbers[0] as string[]).map((_, at) => {
      const distinct = [...new Set(numbers.map((each) => each[at]))].sort((a, b) => Number(a) - Number(b));
      return distinct.length > MOST_NUMBERS ? `{${distinct[0]}–${distinct.at(-1)}}` : undefined;
    });
    for (const line of similar) {
      let at = 0;
      const pattern = line.replace(NUMBER, (number) => ranges[at++] ?? number);
      patterns.set(line, pattern);
    }
  }
  return patterns;
}

function countsOf(lines: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const line of lines) counts.set(line, (counts.get(line) ?? 0) + 1);
  return counts;
}
