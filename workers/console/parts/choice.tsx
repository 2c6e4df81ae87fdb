interface ChoiceProps {
  readonly title: string;
  /** Values by label. Null is the value of the default option. */
  readonly options: Readonly<Record<string, string | null>>;
  readonly chosen: string | null;
  readonly choose: (option: string | null) => void;
}

/** A segmented control for choosing one of a few options. */
export function Choice({ title, options, chosen, choose }: ChoiceProps) {
  return (
    <fieldset class="choice">
      <legend class="unseen">{title}</legend>
      {Object.entries(options).map(([name, option]) => (
        <button key={name} type="button" aria-pressed={option === chosen} onClick={() => choose(option)}>
          {name}
        </button>
      ))}
    </fieldset>
  );
}
