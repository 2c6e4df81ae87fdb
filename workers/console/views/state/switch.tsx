/** The switch of a boolean key. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren, VNode } from "preact";
import { refusedInput } from "../../api.ts";
import { useAttempt } from "../../parts/attempt.ts";
import { shown } from "../../parts/json.ts";
import { Notice } from "../../parts/notice.tsx";
import { mayWrite } from "../../session.ts";
import { flagIn } from "./flag.ts";
import { changeKey, isStale, type KeyNow, putKey, readKey, type Source } from "./keys.ts";

const CHANGED = "The key had changed in the meantime, so nothing was written.";

/** A write would end a key's lease, and one to an `mv` key would settle its conflicts unseen. */
function hasSwitch({ key, value, lease, type }: KeyNow, { consistency }: Source): boolean {
  const isPlain = consistency === "eventual" ? type === "lww" : consistency === "linearizable" && !lease;
  return isPlain && flagIn(value) !== null && mayWrite(key);
}

/** Shows `children` for a key without a switch. A refusal then stays, even if the newer value is no boolean. */
export function Switch({ of, source, children }: { of: KeyNow; source: Source; children: ComponentChildren }): VNode {
  const { attempt, isBusy, problem } = useAttempt();
  // The result of a write is shown until the key is read again.
  const written = useSignal<{ readonly over: KeyNow; readonly key: KeyNow } | null>(null);
  const current = written.value?.over === of ? written.value.key : of;
  const flag = flagIn(current.value);
  const toggle = async (): Promise<void> => {
    if (flag) written.value = { over: of, key: await write(current, flag.opposite, source) };
  };
  return (
    <>
      {hasSwitch(current, source) ? (
        <button
          type="button"
          role="switch"
          class="switch"
          aria-label={of.key}
          aria-checked={flag?.isOn ?? false}
          aria-busy={isBusy.value}
          onClick={() => void attempt(toggle)}
        >
          <code>{shown(current.value)}</code>
        </button>
      ) : (
        children
      )}
      <Notice
        problem={
          problem.value && isStale(problem.value)
            ? { ...problem.value, title: "Not switched", detail: CHANGED }
            : problem.value
        }
      />
    </>
  );
}

async function write(seen: KeyNow, value: unknown, source: Source): Promise<KeyNow> {
  if (source.consistency !== "eventual") {
    const { version } = await putKey(seen.key, source.group, value, Number(seen.version));
    return { ...seen, value, version };
  }
  // An eventual key has no conditional write, so it is read first.
  if ((await readKey(seen.key, source))?.value !== seen.value) throw refusedInput("Not switched", CHANGED);
  await changeKey(seen.key, { type: "lww", op: "set", value });
  return { ...seen, value };
}
