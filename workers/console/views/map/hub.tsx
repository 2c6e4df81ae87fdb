/** The detail panel of a hub: its state, its links and a drain button. */
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { answer, api, hubApi } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Action } from "../../parts/action.tsx";
import { SinceTime } from "../../parts/ago.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Close } from "../../parts/close.tsx";
import { Facts } from "../../parts/facts.tsx";
import { Meter } from "../../parts/meter.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { linksOf, type Planet } from "../../planet.ts";
import { may } from "../../session.ts";

export function HubDetails({ id, planet }: { id: string; planet: Planet }) {
  const { data, problem } = useLive("registry", () => answer(api.registry.status.$get()));
  const hub = data?.hubs.find(({ hub_id }) => hub_id === id);
  const node = planet.nodes.find((node) => node.kind === "hub" && node.id === id);
  const links = linksOf(planet).filter(({ from, to }) => from === id || to === id);
  return (
    <Panel title={id} aside={<Close label={`Close ${id}`} does={() => setQuery({ hub: null })} />}>
      <Notice problem={problem} />
      {data && !hub && <p>No hub has this id.</p>}
      {hub && (
        <>
          <Facts
            facts={{
              State: (
                <Badge state={hub.draining && node?.state === "alive" ? "draining" : (node?.state ?? hub.state)} />
              ),
              Reason: node?.reason,
              Since: node?.since && <SinceTime since={node.since} />,
              Tier: `${hub.tier}, ${hub.region}`,
              Parent: hub.parent && (
                <a href={linkTo("map", { region: queryParam("region"), hub: hub.parent })}>{hub.parent}</a>
              ),
              Clusters: hub.clusters !== null && hub.capacity !== null && (
                <Meter part={hub.clusters / hub.capacity} says={`${hub.clusters} of ${hub.capacity}`} />
              ),
              Version: hub.version,
            }}
          />
          <h3>Links</h3>
          <ul class="links">
            {links.map(({ from, to, rtt_ms, measured, isLost }) => (
              <li key={`${from} ${to}`}>
                <a href={linkTo("map", { region: queryParam("region"), hub: from === id ? to : from })}>
                  {from === id ? to : from}
                </a>
                <Badge
                  state={isLost ? "lost" : rtt_ms === null ? "linked" : `${measured ? "" : "~ "}${rtt(rtt_ms)}`}
                  tone={isLost ? "bad" : "good"}
                />
              </li>
            ))}
          </ul>
          <div class="actions">
            {may("admin") && hub.state === "alive" && <Duty id={id} isDraining={hub.draining === true} />}
            <a class="button" href={linkTo("what-if", { fail: id })}>
              What if it fails?
            </a>
          </div>
        </>
      )}
    </Panel>
  );
}

function rtt(ms: number): string {
  return ms < 1 ? "< 1 ms" : `${Math.round(ms)} ms`;
}

function Duty({ id, isDraining }: { id: string; isDraining: boolean }) {
  const { admin } = hubApi(id);
  if (isDraining) return <Action does={() => answer(admin.undrain.$post({ header: {} }))}>Undrain</Action>;
  return <Action does={() => answer(admin.drain.$post({ header: {} }))}>Drain</Action>;
}
