/** A loading indicator. It appears with a delay, so fast responses cause no flicker. */
export function Waiting() {
  return (
    <p class="waiting" role="status">
      Loading …
    </p>
  );
}
