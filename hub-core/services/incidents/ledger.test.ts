import { expect, test } from "vitest";
import type { Context } from "../../base/machine/outbox.ts";
import { KEPT_FOR_MS, Ledger } from "./ledger.ts";
import { INCIDENT_SLOTS, type IncidentReport } from "./records.ts";

function reportOf(name: string, endedAt: number | null, revision = 1): IncidentReport {
  const place = { namespace: "default", region: "r", clusterId: name, services: [] };
  const faults = [{ kind: "cluster", name, ...place, since: 0, end: null, hasVanished: false, seen: [] } as const];
  return {
    revision,
    beganAt: 0,
    endedAt,
    faults,
    unlisted: 0,
    services: [],
    changes: [],
    kept: null,
    onOwnServers: false,
  };
}

function fixture(isCrowded = false) {
  const ledger: Ledger = new Ledger("h", {
    publish: (body) => ledger.changed("h", "slot" in body ? `incident/${body.slot}` : "alarms", body),
    fullness: () => (isCrowded ? 0.34 : 0.33),
  });
  const write = (id: string, name: string, now: number, isOpen = false): void =>
    ledger.write(id, { report: reportOf(name, isOpen ? null : now) }, { now } as Context);
  return { ledger, write, ids: () => [...ledger.all()].map(({ id }) => id) };
}

test("INC-10: a flapping cluster evicts only its own incidents, and never an open one", () => {
  const { write, ids } = fixture();
  write("rare", "db", 1);
  write("open", "web", 2, true);
  for (let i = 0; i < INCIDENT_SLOTS + 10; i++) write(`flap-${i}`, "web", 3 + i);
  expect(ids()).toHaveLength(INCIDENT_SLOTS);
  expect(ids().slice(0, 3)).toEqual(["rare", "open", "flap-12"]);
});

test("INC-10: an incident is kept for 90 days, and a clock that leaps ahead costs one for each new one", () => {
  const { write, ids } = fixture();
  for (const id of ["a", "b"]) write(id, id, 1);
  write("c", "c", KEPT_FOR_MS);
  expect(ids()).toEqual(["a", "b", "c"]);
  write("d", "d", 10 * KEPT_FOR_MS);
  expect(ids()).toEqual(["b", "c", "d"]);
});

test("INC-10: a log stops growing when the incidents of all hubs crowd the store", () => {
  const { write, ids } = fixture(true);
  for (let i = 0; i < 100; i++) write(`${i}`, "web", i);
  expect([ids().length, ids().at(-1)]).toEqual([64, "99"]);
});

test("INC-7: an ended report wins over a later revision, in either order of arrival", () => {
  const reports = [reportOf("web", 5, 2), reportOf("web", null, 9)].map((report, i) => ({ origin: `h${i}`, report }));
  for (const order of [reports, reports.toReversed()]) {
    const { ledger } = fixture();
    for (const { origin, report } of order)
      ledger.changed(origin, "incident/0", { kind: "incident", slot: 0, incidentId: "a", report, tally: [] });
    expect([ledger.get("a")?.recorder, ledger.hasOpen]).toEqual(["h0", false]);
  }
});
