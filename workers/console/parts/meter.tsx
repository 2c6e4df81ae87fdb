/** A utilisation bar. Values above 1 are shown as overload. */
export function Meter({ part, says }: { part: number; says: string }) {
  const tone = part > 1 ? "bad" : part > 0.8 ? "doubtful" : "good";
  return (
    <span class={`meter ${tone}`}>
      <span class="track" aria-hidden="true">
        <span style={{ width: `${Math.min(1, part) * 100}%` }} />
      </span>
      {says}
    </span>
  );
}

export function percent(part: number): string {
  return part > 0 && part < 0.01 ? "< 1 %" : `${Math.round(part * 100)} %`;
}
