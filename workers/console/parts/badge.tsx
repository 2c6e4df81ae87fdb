/** Shows a state as text, colour and shape, so that it is also readable with colour blindness. */
export type Tone = "good" | "doubtful" | "bad" | "resting" | "plain";

const TONES: Readonly<Record<string, Tone>> = {
  alive: "good",
  passing: "good",
  healthy: "good",
  committed: "good",
  working: "good",
  yes: "good",
  up: "good",
  ended: "good",
  ok: "good",
  delivered: "good",
  "in sync": "good",
  changing: "doubtful",
  unconfirmed: "doubtful",
  recovering: "doubtful",
  joining: "doubtful",
  suspect: "doubtful",
  warning: "doubtful",
  degraded: "doubtful",
  unverified: "doubtful",
  unreachable: "doubtful",
  "storage fault": "doubtful",
  pending: "doubtful",
  "lost visitors": "doubtful",
  failed: "bad",
  critical: "bad",
  unhealthy: "bad",
  rejected: "bad",
  no: "bad",
  down: "bad",
  vanished: "bad",
  failing: "bad",
  "fails visitors": "bad",
  open: "bad",
  draining: "resting",
  maintenance: "resting",
  drained: "resting",
  paused: "resting",
  planned: "resting",
  left: "resting",
  expired: "resting",
};

export function toneOf(state: string): Tone {
  // In a compound state such as `alive, draining`, the last part sets the tone.
  return TONES[state.split(", ").at(-1) ?? ""] ?? "plain";
}

export function Badge({ state, tone = toneOf(state) }: { state: string; tone?: Tone }) {
  return <span class={`badge ${tone}`}>{state}</span>;
}
