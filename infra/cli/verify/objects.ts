/** Checks of where and when the platform runs Durable Objects. */
import type { ListedHub } from "../../../client/answers.ts";
import { findAirport, substituteFor } from "../../../hub-core/base/config/index.ts";
import { greatCircleKm } from "../../../hub-core/base/network/great-circle.ts";
import { type Check, type Finding, failed, failureAt, ok } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

/** A hub may run this far from its configured position, because a location hint selects only a part of a continent. */
const NEAR_KM = 3_000;
const HIBERNATION_TIMEOUT_MS = 50_000;

const NOT_ON_CLOUDFLARE: Finding = { status: "skipped", found: "hubs outside Cloudflare run where you started them" };

export const placement: Check = {
  expected: `every hub runs within ${NEAR_KM} km of its coordinates, and no two regions share a data centre`,
  advice:
    "Give the region the nearest location_hint, or correct the hub's coordinates. Cloudflare does not move an existing hub, so add one with a new id and shut down the old one.",
  async run(session) {
    const regionsAt = new Map<string, Set<string>>();
    const findings = await mapConcurrently(session.hubs, (hub) =>
      locate(session, hub).then(({ finding, code }) => {
        if (code) regionsAt.set(code, (regionsAt.get(code) ?? new Set<string>()).add(hub.region));
        return finding;
      }, failureAt(hub.hub_id)),
    );
    const shared = [...regionsAt]
      .filter(([, regions]) => regions.size > 1)
      .map(
        ([code, regions]): Finding => ({
          status: "warning",
          found: `${[...regions].sort().join(" and ")} share the data centre ${code}`,
          advice:
            "Regions in one data centre can fail together. Check with mpreg simulate that the federation survives this.",
        }),
      );
    return [...new Set(findings), ...shared];
  },
};

async function locate(
  session: Session,
  { hub_id: hub, coordinates }: ListedHub,
): Promise<{ finding: Finding; code?: string }> {
  const location = await session.call(({ admin }) => admin.diagnostics.location.$get(), { hub });
  const { data_centre: code, location_hint: hint } = location;
  if (code === null) {
    if (!location.on_cloudflare) return { finding: NOT_ON_CLOUDFLARE };
    const advice = "Check that /cdn-cgi/trace answers at the region's url.";
    return { finding: { status: "warning", found: `${hub} could not determine its data centre`, advice } };
  }
  const place = findAirport(code);
  if (!place) {
    const advice = "Look up the airport code, and compare it with the hub's coordinates.";
    return { code, finding: { status: "warning", found: `${hub} runs in ${code}, whose position is unknown`, advice } };
  }
  const km = Math.round(greatCircleKm(coordinates, place.coordinates));
  const found = `${hub} runs in ${code} (${place.label}), ${km} km from its coordinates`;
  if (km <= NEAR_KM) return { code, finding: ok(found) };
  const advice = `Cloudflare runs no objects in ${hint}. Accept the distance, or remove the region.`;
  return { code, finding: { status: "warning", found, ...(substituteFor(hint) && { advice }) } };
}

export const clock: Check = {
  expected: "the clock of an object moves while it works through a backlog",
  advice: "An overloaded hub would notice expired heartbeats and leases late. Send this report to MPREG's maintainers.",
  async run(session) {
    const answer = await session.call(({ admin }) => admin.diagnostics.clock.$get());
    if (answer.moves === null) return [{ status: "skipped", found: "the object did not report its clock" }];
    const found = `the clock moved in ${answer.moves} of ${answer.turns} turns`;
    return [{ status: answer.moves >= answer.turns / 2 ? "ok" : "warning", found }];
  },
};

export const hibernation: Check = {
  expected: "an idle object of the hubs' class hibernates, keeps its WebSocket, and wakes at its alarm",
  advice:
    "Repeat this check while no deployment is in progress. If it fails again, use the profile responsive, whose hubs stay awake, and send this report to MPREG's maintainers.",
  async run(session) {
    const { outcome } = await session.call(({ admin }) => admin.diagnostics.hibernation.$get(), {
      timeoutMs: HIBERNATION_TIMEOUT_MS,
    });
    const findings: Record<typeof outcome, Finding> = {
      woke: ok("the object was unloaded, woke at its alarm, and answered on the same socket"),
      stayed_awake: {
        status: "warning",
        found: "the object stayed in memory while it was idle",
        advice: "Idle hubs may cost more than estimated. After a day, compare the billed duration with mpreg plan.",
      },
      socket_lost: failed("the socket closed before the object woke"),
      no_alarm: failed("the alarm did not ring"),
    };
    return [findings[outcome]];
  },
};
