/** The services that would not survive the loss of a cluster or a region. Each links to the simulation of that loss. */
import type { WeakSpots } from "../../../hub-core/services/what-if/index.ts";
import { linkTo } from "../address.ts";
import { answer, api } from "../api.ts";
import { useLive } from "../live.ts";
import { Panel } from "./panel.tsx";
import { type Column, Table } from "./table.tsx";

type WeakSpot = WeakSpots["weak_spots"][number];

/** Each answer is a simulation. */
const EVERY_MS = 30_000;

function useWeakSpots(): WeakSpots | null {
  return useLive("weak spots", () => answer(api["weak-spots"].$get({ query: { limit: "200" } })), EVERY_MS, {
    onlyPolls: true,
  }).data;
}

export function WorstWeakSpot() {
  const { weak_spots: [worst] = [], total = 0 } = useWeakSpots() ?? {};
  if (!worst) return null;
  return (
    <p class="weak-spot">
      {sentence(worst)} {total > 1 && <a href={linkTo("what-if")}>{total - 1} more</a>}
    </p>
  );
}

export function AllWeakSpots() {
  const found = useWeakSpots();
  if (!found?.weak_spots.length) return null;
  return (
    <Panel title="Weak spots" aside={found.total > found.weak_spots.length && <span>the worst of {found.total}</span>}>
      <Table caption="Weak spots" most={8} columns={COLUMNS} rows={found.weak_spots} keyOf={({ message }) => message} />
    </Panel>
  );
}

function sentence({ loss, message }: WeakSpot) {
  return (
    <a class="sentence" href={linkTo("what-if", { fail: loss.name })}>
      {message}
    </a>
  );
}

const COLUMNS: readonly Column<WeakSpot>[] = [{ title: "Prediction", cell: sentence }];
