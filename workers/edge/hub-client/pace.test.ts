import { expect, test, vi } from "vitest";
import { listingsInTurn } from "./pace.ts";

test("only 16 listings are asked at a time, and neither a failover nor the read of one key waits behind them", async () => {
  const hub = Promise.withResolvers<void>();
  const ask = vi.fn(() => hub.promise);
  const listings = Array.from({ length: 40 }, () => {
    const request = { kind: "cluster-list" } as const;
    return listingsInTurn(request, () => listingsInTurn(request, ask));
  });
  const one = { kind: "state-list", group: "global", prefix: "a", limit: 1, consistency: "stale" } as const;
  expect(await listingsInTurn(one, async () => "at once")).toBe("at once");
  await vi.waitFor(() => expect(ask).toHaveBeenCalledTimes(16));
  hub.resolve();
  await Promise.all(listings);
  expect(ask).toHaveBeenCalledTimes(40);
});
