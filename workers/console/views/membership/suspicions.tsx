/** Shows suspected members, their accusers and the time left to refute. */
import { now } from "../../live.ts";
import { ago } from "../../parts/ago.tsx";
import type { Member } from "./members.ts";

export function Suspicions({ members }: { members: readonly Member[] }) {
  const doubted = members.filter(({ state, suspicion }) => state === "suspect" && suspicion);
  return (
    <ul class="suspicions" aria-live="polite">
      {doubted.map(({ hub_id, suspicion }) => {
        if (!suspicion) return null;
        const silentSince = Date.parse(suspicion.silent_since_at);
        const failsAt = Date.parse(suspicion.fails_at);
        const left = Math.max(0, failsAt - now.value);
        return (
          <li key={hub_id}>
            <p>
              <strong>{hub_id}</strong> is suspected by {suspicion.accusers.join(", ")}. It will be declared failed
              unless it answers.{" "}
              <span aria-hidden="true">
                Silent for {ago(now.value - silentSince)}, {ago(left)} left.
              </span>
            </p>
            <progress
              max={failsAt - silentSince}
              value={now.value - silentSince}
              aria-label={`Suspicion timeout of ${hub_id}`}
            />
          </li>
        );
      })}
    </ul>
  );
}
