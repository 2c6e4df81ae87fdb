import { Badge } from "./badge.tsx";

/** Shows a total and its breakdown by state. */
export function Counts({ of, counts }: { of: string; counts: readonly (readonly [state: string, count: number])[] }) {
  const total = counts.reduce((sum, [, count]) => sum + count, 0);
  return (
    <p class="counts">
      <span>
        <strong>{total}</strong> {of}
      </span>
      {counts.map(([state, count]) => (
        <span key={state}>
          <strong>{count}</strong> <Badge state={state} />
        </span>
      ))}
    </p>
  );
}
