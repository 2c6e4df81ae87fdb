import { expect, test } from "vitest";
import { type Lease, LeaseHolder } from "./lease.ts";

const lease = (cluster_id: string, epoch: number, valid_ms: number): Lease[] => [
  { namespace: "default", service: "db", cluster_id, epoch, valid_ms, is_changing: false },
];

test("ACTIVE-2: a lease counts from its question, and a late answer replaces no lease that ends later", () => {
  const holder = new LeaseHolder();
  const first = holder.ticket(0);
  const second = holder.ticket(5_000);
  holder.take(lease("b", 2, 4_000), second, 6_000);
  holder.take(lease("a", 1, 4_000), first, 6_500);
  expect(holder.of("default", "db", 7_000)).toMatchObject({ cluster_id: "b", valid_ms: 2_000 });
  expect(holder.of("default", "db", 9_000)?.valid_ms).toBe(0);
});

test("ACTIVE-2: a clock that goes back ends the leases and the open questions, but not later ones", () => {
  const holder = new LeaseHolder();
  const open = holder.ticket(10_000);
  holder.take(lease("a", 1, 4_000), open, 10_000);
  holder.take(lease("a", 1, 4_000), open, 9_000);
  expect(holder.of("default", "db", 9_000)?.valid_ms).toBe(0);
  holder.take(lease("a", 1, 4_000), holder.ticket(9_000), 9_100);
  expect(holder.of("default", "db", 9_100)?.valid_ms).toBe(3_900);
});
