import { answer, hubApi } from "../../api.ts";

interface Stats {
  readonly strategy: string;
  readonly fanout: number;
  readonly interval_ms: number;
  readonly messages_sent: number;
  readonly messages_received: number;
  readonly rumors_received: number;
  readonly duplicates: number;
  readonly bytes_sent: number;
  readonly bytes_received: number;
  readonly queue_depth: number;
  readonly last_anti_entropy_at: string | null;
}

export interface GroupGossip {
  readonly group: string;
  readonly hub: string;
  /** Null if the hub did not respond. */
  readonly stats: Stats | null;
}

interface Group {
  readonly group: string;
  readonly parent: string;
  readonly coordinator: string | null;
}

export async function loadGossip(groups: readonly Group[]): Promise<readonly GroupGossip[]> {
  return Promise.all(
    groups.map(async ({ group, parent, coordinator }) => {
      const hub = coordinator ?? parent;
      // A group without a coordinator is down. In a partition, the request would hang and delay the whole table.
      const said = coordinator === null ? null : await answer(hubApi(hub).api.gossip.stats.$get()).catch(() => null);
      return { group, hub, stats: (said?.group[group] as Stats | undefined) ?? null };
    }),
  );
}
