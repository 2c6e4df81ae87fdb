/** The detail panel of a cluster: its state, its services and its actions. */
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { servingState } from "../../figures.ts";
import { useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Close } from "../../parts/close.tsx";
import { ClusterActions } from "../../parts/cluster-actions.tsx";
import { Facts } from "../../parts/facts.tsx";
import { Meter, percent } from "../../parts/meter.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { SickEndpoints } from "../../parts/sick-endpoints.tsx";

export function ClusterDetails({ id }: { id: string }) {
  const { data, problem } = useLive(`cluster ${id}`, () => answer(api.clusters[":id"].$get({ param: { id } })), 2_000);
  return (
    <Panel title={id} aside={<Close label={`Close ${id}`} does={() => setQuery({ cluster: null })} />}>
      <Notice problem={problem} />
      {data && (
        <>
          <Facts
            facts={{
              State: (
                <>
                  <Badge state={data.sick_endpoints ? servingState(data, null) : data.state} />{" "}
                  {data.state !== "passing" && <span class="dim">{data.reason}</span>}
                </>
              ),
              Visitors: data.sick_endpoints && <SickEndpoints sick={data.sick_endpoints} />,
              Checks: data.vouched === false && "No hub confirms this state at present.",
              Since: data.state_since_at && <Ago at={data.state_since_at} />,
              Region: data.region,
              Hub: <a href={linkTo("map", { region: queryParam("region"), hub: data.hub_id })}>{data.hub_id}</a>,
            }}
          />
          <h3>Services</h3>
          <ul class="links">
            {data.services.map(({ name, version, load, capacity }) => (
              <li key={name}>
                <span>
                  <a href={linkTo("routes", { service: name })}>{name}</a> <span class="dim">{version}</span>
                </span>
                <Meter part={load} says={`${percent(load)}${capacity === null ? "" : ` of ${capacity} requests`}`} />
              </li>
            ))}
          </ul>
          <div class="actions">
            <ClusterActions cluster={data} />
            <a class="button" href={linkTo("cluster", { id })}>
              Checks and history
            </a>
            <a class="button" href={linkTo("what-if", { fail: id })}>
              What if it fails?
            </a>
          </div>
        </>
      )}
    </Panel>
  );
}
