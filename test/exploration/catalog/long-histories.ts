/** Draws histories that are too long for the exhaustive search. A wrong one is shortened before it is reported. */
import { Random } from "../../../hub-core/base/random.ts";
import { type Ask, Histories, type Step } from "./hubs.ts";

const STEPS = 36;
const COMMON: readonly Ask["kind"][] = ["register", "register", "register", "remove", "remove", "drain", "drain"];
const RARE: readonly Ask["kind"][] = ["undrain", "window", "end-window"];

/** Returns the steps of the first history that breaks a promise, or null. */
export function findWrongHistory(firstSeed: number, count: number): readonly Step[] | null {
  const histories = new Histories([], 0);
  const isWrong = (steps: readonly Step[]): boolean => histories.violations({ steps, key: "" }).length > 0;
  const shorten = (steps: readonly Step[]): readonly Step[] => {
    const shorter = steps.map((_, index) => steps.toSpliced(index, 1)).find(isWrong);
    return shorter ? shorten(shorter) : steps;
  };
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const steps = draw(new Random(seed));
    if (isWrong(steps)) return shorten(steps);
  }
  return null;
}

/** Each history has its own mix, because some faults need many deliveries and others need few. */
function draw(random: Random): Step[] {
  const namespaces = ["shop", "lab", ...(random.below(5) === 0 ? ["mail"] : [])];
  const kinds = random.below(3) === 0 ? [...COMMON, ...RARE] : COMMON;
  const deliveries = 0.1 + 0.4 * random.float();
  return Array.from({ length: STEPS }, (): Step => {
    const hub = random.below(3);
    const other = (): number => (hub + 1 + random.below(2)) % 3;
    if (random.float() < deliveries) return { hub, from: other(), origin: random.below(3) > 0 ? other() : undefined };
    const kind = random.pick(kinds) ?? "register";
    const namespace = random.pick(namespaces) ?? "shop";
    const byInstance = random.pick([undefined, undefined, "first", "last"] as const);
    return { hub, ask: { kind, namespace, byInstance: kind.endsWith("window") ? undefined : byInstance } };
  });
}
