/** The banner above every view: what is broken, since when, who is affected, and what to do. */
import type { ComponentChildren, VNode } from "preact";
import type { IncidentAnswer } from "../../../hub-core/services/incidents/index.ts";
import { linkTo } from "../address.ts";
import { answer, api } from "../api.ts";
import { clusterCounts, totalOf } from "../cluster-counts.ts";
import { isGone } from "../hub-state.ts";
import { useLive } from "../live.ts";
import { SinceTime } from "../parts/ago.tsx";
import type { Tone } from "../parts/badge.tsx";
import { Facts } from "../parts/facts.tsx";
import { regionLinksOf } from "../parts/planet/region-link.ts";
import { WorstWeakSpot } from "../parts/weak-spots.tsx";
import { clockTime, counted, withClockTimes } from "../parts/wording.ts";
import { usePlanet } from "../planet.ts";
import { useDeclared, useSickClusters } from "../services.ts";
import { useIncidents, useRecentTraffic } from "../traffic.ts";
import { bannerTone, type Fault, faultsOf, worstFirst } from "./faults.ts";
import { impactOnClients, impactOnWrites } from "./impact.ts";
import { pollHubs, reports } from "./polling.ts";
import { calmHeadline, sickFaults, visitorFaults } from "./visitors.ts";
import { writesOf } from "./writes.ts";
import "./banner.css";

const ROUND_MS = 1_000;

export function Banner(): VNode {
  const { data: planet, at, problem } = usePlanet();
  const hubs = planet?.nodes.filter(({ kind, state }) => kind === "hub" && !isGone(state)) ?? [];
  useLive(`hub reports ${planet !== null}`, async () => (problem ? null : pollHubs(hubs)), ROUND_MS);
  const declared = useDeclared();
  const traffic = useRecentTraffic();
  const incidents = useIncidents({ state: "open" });
  const open = incidents.data?.incidents ?? [];
  const sick = useSickClusters();
  if (problem)
    return (
      <Box tone="bad" headline={`Status unknown: ${problem.detail}`}>
        <p>
          {at !== null && `The last update was at ${clockTime(at)}. `}
          Check your connection, or open the console at the edge of another region.
        </p>
      </Box>
    );
  if (!planet) return <Box tone="plain" headline="Checking the hubs …" />;

  const writes = writesOf(planet.nodes, reports.value);
  // Old figures would hide errors that have begun since.
  const recent = traffic.problem ? null : traffic.data;
  const ofVisitors = visitorFaults(declared.data, recent);
  const ofPlanet = faultsOf(planet.nodes, writes, regionLinksOf(planet), planet.omitted);
  const found = [...ofVisitors, ...worstFirst([...ofPlanet, ...sickFaults(sick)])];
  const faults = found.length > 0 ? found : open.slice(0, 1).map(incidentFault);
  const [worst] = faults;
  if (!worst) {
    const isLoading = [declared, traffic, incidents].some((live) => !live.data && !live.problem);
    if (isLoading || hubs.some(({ id }) => !reports.value.has(id)))
      return <Box tone="plain" headline="Checking the hubs …" />;
    const clusters = counted(totalOf(clusterCounts(planet)), "cluster");
    const regions = counted(new Set(hubs.map(({ region }) => region)).size, "region");
    const { isWell, text } = calmHeadline(recent, `${counted(hubs.length, "hub")} and ${clusters} in ${regions}`);
    return (
      <Box tone={isWell ? "good" : "doubtful"} headline={text}>
        <WorstWeakSpot />
      </Box>
    );
  }
  const since = faults.find((fault) => fault.since)?.since;
  const { outage, details } = impactOnClients(planet.nodes, declared.data?.services, planet.omitted, open);
  const isHarmful = outage !== "" || ofVisitors.length > 0;
  return (
    <Box tone={bannerTone(worst, isHarmful)} headline={faults.map(({ title }) => title).join(" · ")}>
      {outage && <strong class="outage">{outage}</strong>}
      <Facts
        facts={{
          Since: since && <SinceTime since={since} />,
          Incident: open.length > 0 && <OpenIncidents open={open} />,
          Writes: impactOnWrites(writes),
          Clients: [...ofVisitors.flatMap(({ reason }) => reason ?? []), details].join(" "),
        }}
      />
      <details>
        <summary>What to do</summary>
        <ul>
          {faults.map((fault) => (
            <Advice key={fault.title} fault={fault} />
          ))}
        </ul>
      </details>
    </Box>
  );
}

/** An incident can outlast its signs, for example until a service has answered without errors for a while. */
function incidentFault({ id, summary, impact, visitors_affected }: IncidentAnswer): Fault {
  return {
    tone: visitors_affected ? "bad" : "doubtful",
    title: withClockTimes(summary),
    advice: impact,
    link: ["incidents", { id }],
  };
}

function OpenIncidents({ open: [newest, ...older] }: { open: readonly IncidentAnswer[] }): VNode {
  return (
    <>
      {newest && <a href={linkTo("incidents", { id: newest.id })}>{withClockTimes(newest.summary)}</a>}{" "}
      {older.length > 0 && <a href={linkTo("incidents")}>{older.length} more</a>}
    </>
  );
}

function Box({ tone, headline, children }: { tone: Tone; headline: string; children?: ComponentChildren }): VNode {
  const { data } = useLive("session", () => answer(api.session.$get()));
  return (
    <section class={`situation ${tone}`} aria-label="Federation status">
      <header>
        <p role="status">{headline}</p>
        {/* Name our region, because in a partition each side reports the other as down. */}
        {data && <span class="dim">seen from {data.region}</span>}
      </header>
      {children}
    </section>
  );
}

function Advice({ fault: { title, since, reason, advice, runbook, link } }: { fault: Fault }): VNode {
  return (
    <li>
      <a href={linkTo(...link)}>{title}</a>{" "}
      {since && (
        <span class="dim">
          since <SinceTime since={since} />
        </span>
      )}
      {reason && <p class="dim">{reason}</p>}
      <p>
        {advice} {runbook && `See ${runbook} in docs/operation/RUNBOOKS.md.`}
      </p>
    </li>
  );
}
