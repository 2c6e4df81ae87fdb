/** The form for creating a key. */
import { useSignal } from "@preact/signals";
import { setQuery } from "../../address.ts";
import { useAttempt } from "../../parts/attempt.ts";
import { useGuard } from "../../parts/guard.tsx";
import { jsonOf } from "../../parts/json.ts";
import { Notice } from "../../parts/notice.tsx";
import { changeKey, EVENTUAL, putKey, readKey, typeLosses } from "./keys.ts";

/** The initial operation for each type of eventual key. */
const TYPES: Readonly<Record<string, (value: unknown) => object>> = {
  lww: (value) => ({ type: "lww", op: "set", value }),
  mv: (value) => ({ type: "mv", op: "set", value }),
  counter: (value) => ({ type: "counter", op: "increment", by: value }),
  set: (value) => ({ type: "set", op: "add", value }),
};

const TITLES: Readonly<Record<string, string>> = {
  lww: "last write wins",
  mv: "keep concurrent values",
  counter: "counter",
  set: "set",
};

export function NewKey({
  isEventual,
  prefix,
  groups,
}: {
  isEventual: boolean;
  prefix: string;
  groups: readonly string[];
}) {
  const { attempt, problem } = useAttempt();
  const losses = useSignal<readonly string[]>([]);
  const guard = useGuard(losses.value);
  const forget = (): void => {
    losses.value = [];
  };
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const given = new FormData(form);
    const key = String(given.get("key"));
    const scope = String(given.get("scope") ?? "global");
    void attempt(async () => {
      const value = jsonOf(String(given.get("value")));
      const typed = TYPES[String(given.get("type"))];
      // A strong key is written only if it is absent, but an eventual one has no such condition.
      const before = given.get("type") === "lww" && !guard.isAccepted ? await readKey(key, EVENTUAL) : null;
      if (before?.type === "lww") losses.value = typeLosses(before, value);
      if (before && losses.value.length > 0) return;
      await (typed ? changeKey(key, typed(value)) : putKey(key, scope, value, null));
      form.reset();
      forget();
      setQuery({ key, scope });
    });
  };
  return (
    <details class="more">
      <summary>New key</summary>
      <form class="fields" onSubmit={submit} onInput={forget}>
        <label>
          Key
          <input name="key" required defaultValue={prefix} autocomplete="off" spellcheck={false} />
        </label>
        {!isEventual && (
          <label>
            Scope
            <select name="scope">
              {groups.map((group) => (
                <option key={group}>{group}</option>
              ))}
            </select>
          </label>
        )}
        {isEventual && (
          <label>
            Type
            <select name="type">
              {Object.entries(TITLES).map(([type, title]) => (
                <option key={type} value={type}>
                  {title}
                </option>
              ))}
            </select>
          </label>
        )}
        <label>
          Value (JSON or text)
          <input name="value" required autocomplete="off" spellcheck={false} />
        </label>
        <button type="submit" class={guard.look} disabled={guard.isBlocking}>
          Write
        </button>
      </form>
      {guard.question}
      <Notice problem={problem.value} />
    </details>
  );
}
