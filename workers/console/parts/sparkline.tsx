import type { Traffic } from "../../../hub-core/services/traffic/answers.ts";
import { isFailing, stepsOf, sumOf, type Trend } from "../figures.ts";

const HEIGHT = 20;
const LEAST_HEIGHT = 2;

/** One bar for each step. A step in which the service was failing is red as a whole, so that it is seen at this size. */
export function Sparkline({ trend, over }: { trend: Trend; over: Traffic }) {
  const byTime = Map.groupBy(trend, ({ at }) => Date.parse(at));
  const steps = stepsOf(over).map((at) => sumOf(byTime.get(at) ?? []));
  const most = Math.max(...steps.map(({ requests }) => requests));
  const bars = (failing: boolean): string =>
    steps
      .map((step, x) => {
        if (step.requests === 0 || isFailing(step) !== failing) return "";
        return `M${x + 0.5} ${HEIGHT}v-${Math.max(LEAST_HEIGHT, (HEIGHT * step.requests) / most).toFixed(1)}`;
      })
      .join("");
  return (
    <svg
      class="sparkline"
      viewBox={`0 0 ${steps.length} ${HEIGHT}`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`Requests per hour. Hours with many errors: ${steps.filter(isFailing).length}`}
    >
      <path d={bars(false)} />
      <path d={bars(true)} class="failing" />
    </svg>
  );
}
