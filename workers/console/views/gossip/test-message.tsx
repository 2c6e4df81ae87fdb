/** Sends a test message, and shows each hub's delivery time and hop count. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { ProblemBody } from "../../../edge/filters/http/index.ts";
import { queryParam, setQuery } from "../../address.ts";
import { answer, hubApi, troubleOf } from "../../api.ts";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { may } from "../../session.ts";

interface Report {
  readonly complete: boolean;
  readonly delivered: readonly { readonly hub_id: string; readonly after_ms: number; readonly hops: number }[];
  readonly missing: readonly string[];
}

const POLL_MS = 150;
/** Stop polling after this long. Hubs that have not confirmed by then are probably down. */
const PATIENCE_MS = 15_000;

export function TestMessage({ hubs }: { hubs: readonly string[] }) {
  const report = useSignal<Report | null>(null);
  const problem = useSignal<ProblemBody | null>(null);
  const message = queryParam("message");
  const sender = queryParam("from");
  useEffect(() => {
    if (message === null || sender === null) return;
    report.value = null;
    const until = Date.now() + PATIENCE_MS;
    let clock: ReturnType<typeof setTimeout> | undefined;
    const look = async (): Promise<void> => {
      try {
        report.value = await answer(hubApi(sender).api.gossip["test-message"][":id"].$get({ param: { id: message } }));
        problem.value = null;
        if (!report.value.complete && Date.now() < until) clock = setTimeout(look, POLL_MS);
      } catch (error) {
        problem.value = troubleOf(error);
      }
    };
    void look();
    return () => clearTimeout(clock);
  }, [message, sender]);

  const start = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const from = String(new FormData(event.currentTarget as HTMLFormElement).get("from"));
    try {
      const { message_id } = await answer(hubApi(from).api.gossip["test-message"].$post({ json: {}, header: {} }));
      setQuery({ message: message_id, from });
    } catch (error) {
      problem.value = troubleOf(error);
    }
  };
  return (
    <Panel title="Test message" aside={report.value && <span>{outcome(report.value)}</span>}>
      {may("operator") && hubs.length > 0 && (
        <form class="row" onSubmit={start}>
          <label>
            From
            <select name="from">
              {hubs.map((hub) => (
                <option key={hub} selected={hub === sender}>
                  {hub}
                </option>
              ))}
            </select>
          </label>
          <button type="submit" class="main">
            Send
          </button>
        </form>
      )}
      <Notice problem={problem.value} />
      {report.value ? (
        <Arrivals report={report.value} />
      ) : (
        <p class="hint">
          {may("operator")
            ? "The message spreads like any update. Every hub that receives it confirms it."
            : "Sending a test message requires the operator role."}
        </p>
      )}
    </Panel>
  );
}

function outcome({ delivered, missing, complete }: Report): string {
  const all = delivered.length + missing.length;
  const slowest = Math.max(0, ...delivered.map(({ after_ms }) => after_ms));
  return complete ? `all ${all} hubs within ${Math.round(slowest)} ms` : `${delivered.length} of ${all} hubs so far`;
}

function Arrivals({ report: { delivered, missing } }: { report: Report }) {
  const slowest = Math.max(1, ...delivered.map(({ after_ms }) => after_ms));
  const sorted = delivered.toSorted((a, b) => a.after_ms - b.after_ms || a.hops - b.hops);
  return (
    <ol class="arrivals">
      {sorted.map(({ hub_id, after_ms, hops }) => (
        <li key={hub_id}>
          <span>{hub_id}</span>
          <svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
            <rect width={Math.max(0.5, (100 * after_ms) / slowest)} height="1" />
          </svg>
          <span class="number">{Math.round(after_ms)} ms</span>
          <span class="dim">{hops === 0 ? "sender" : hops === 1 ? "1 hop" : `${hops} hops`}</span>
        </li>
      ))}
      {missing.map((hub) => (
        <li key={hub} class="missing">
          <span>{hub}</span>
          <svg aria-hidden="true" />
          <span class="number">–</span>
          <span>waiting</span>
        </li>
      ))}
    </ol>
  );
}
