/** Until the first answer is there; who gets it at once does not see this. */
export function Waiting() {
  return (
    <p class="waiting" role="status">
      Loading …
    </p>
  );
}
