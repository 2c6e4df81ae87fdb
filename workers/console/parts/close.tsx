/** A close button with an accessible label. */
export function Close({ label, does }: { label: string; does: () => void }) {
  return (
    <button type="button" class="quiet" aria-label={label} onClick={does}>
      ✕
    </button>
  );
}
