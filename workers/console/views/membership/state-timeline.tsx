/** A timeline bar of a hub's states. */

import type { VNode } from "preact";
import { hubHistories } from "../../event-history.ts";
import { now } from "../../live.ts";
import { ago } from "../../parts/ago.tsx";
import { toneOf } from "../../parts/badge.tsx";
import { clockTime } from "../../parts/wording.ts";
import type { Member } from "./members.ts";
import { NOT_RECORDED, type Period, periodsOf, RAN_BEFORE } from "./timeline.ts";

export interface Span {
  readonly name: string;
  readonly title: string;
  readonly ms: number;
}

export const SPANS = [
  { name: "5 min", title: "Last 5 minutes", ms: 300_000 },
  { name: "1 h", title: "Last hour", ms: 3_600_000 },
  { name: "1 d", title: "Last day", ms: 86_400_000 },
] as const satisfies readonly Span[];

export function StateTimeline({ member: { hub_id, state, since_at }, span }: { member: Member; span: Span }) {
  const heard = hubHistories.value.get(hub_id) ?? [
    { state, since: since_at === null ? now.value : Date.parse(since_at) },
  ];
  const from = now.value - span.ms;
  const periods = periodsOf(heard, from, now.value);
  return (
    <span class="life" role="img" aria-label={periods.map(inWords).join(", then ")}>
      {periods.map((period, i) => (
        <span
          key={i}
          class={classOf(period.state)}
          style={{ flexGrow: Math.max(0, period.until - Math.max(period.since, from)) }}
          title={inWords(period)}
        />
      ))}
    </span>
  );
}

export function LifeLegend(): VNode {
  return (
    <ul class="life-legend hint" aria-hidden="true">
      {["alive", "suspect", "failed", "left", RAN_BEFORE, NOT_RECORDED].map((state) => (
        <li key={state}>
          <span class={classOf(state)} /> {state}
        </li>
      ))}
    </ul>
  );
}

function classOf(state: string): string {
  return `period ${state === RAN_BEFORE ? "ran-before" : toneOf(state)}`;
}

function inWords({ state, since, until }: Period): string {
  if (state === RAN_BEFORE || state === NOT_RECORDED) return state;
  return `${state} for ${ago(until - since)} from ${clockTime(since)}`;
}
