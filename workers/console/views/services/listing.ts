/** One page of the clusters that a search finds. The hub searches and counts, so the page's size never depends on theirs. */
import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import type { RegistryAnswers } from "../../../../hub-core/catalog/registry/requests/answers.ts";
import { answer, api } from "../../api.ts";
import { type Live, refetch, useLive } from "../../live.ts";
import { usePlanet } from "../../planet.ts";
import type { ServiceFilter } from "./rows.ts";

export const PAGE_SIZE = 50;
/** A search begins when the typing has paused for this long. */
const PAUSE_MS = 200;

export interface Found {
  readonly page: RegistryAnswers["cluster-list"];
  /** The filter that `page` answers. The user may have typed on since. */
  readonly filter: ServiceFilter;
}

/** Keeps the previous page while the next one loads, so that the view does not flicker. */
export function useListing(typed: ServiceFilter, cursor: string | null): Live<Found> & { readonly reload: () => void } {
  const search = useSignal(typed.search);
  useEffect(() => {
    const timer = setTimeout(() => {
      search.value = typed.search;
    }, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed.search]);
  const filter = { ...typed, search: search.value.trim() };
  const key = `listing ${JSON.stringify([filter, cursor])}`;
  // A large federation changes all the time, and the hub reads every cluster for an answer.
  const onlyPolls = usePlanet().data?.omitted !== undefined;
  const live = useLive(key, () => read(filter, cursor), 5_000, { onlyPolls });
  const shown = useRef(live.data);
  if (live.data || live.problem) shown.current = live.data;
  return { ...live, data: shown.current, reload: () => refetch(key) };
}

async function read(filter: ServiceFilter, cursor: string | null): Promise<Found> {
  const given = Object.entries({ ...filter, cursor }).filter(([, value]) => value);
  const query = { ...Object.fromEntries(given), totals: "services", limit: String(PAGE_SIZE) } as const;
  return { page: (await answer(api.clusters.$get({ query }))) as Found["page"], filter };
}
