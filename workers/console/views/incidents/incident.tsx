/** One incident: what failed, who saw it, what changed before, and where clients went. */
import type { IncidentAnswer } from "../../../../hub-core/services/incidents/index.ts";
import { linkTo } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { amount } from "../../figures.ts";
import { useLive } from "../../live.ts";
import { ago } from "../../parts/ago.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Facts } from "../../parts/facts.tsx";
import { IncidentState, lasted } from "../../parts/incidents.tsx";
import { Meter } from "../../parts/meter.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Errors } from "../../parts/traffic.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { clockTime } from "../../parts/wording.ts";
import { Deliveries } from "./notifications.tsx";
import "./incidents.css";

type Fault = IncidentAnswer["faults"][number];

const FAULTS: Readonly<Record<Fault["kind"], string>> = {
  region: "region down",
  quorum: "no quorum",
  cluster: "cluster down",
  errors: "errors",
  service: "no healthy cluster",
  endpoint: "endpoint down",
  site: "unreachable",
  address: "check unanswered",
  certificate: "certificate expires",
  disk: "disk nearly full",
};

const timeOf = (iso: string): string => clockTime(Date.parse(iso));

export function Incident({ id }: { id: string }) {
  const { data, problem } = useLive(`incident ${id}`, () => answer(api.incidents[":id"].$get({ param: { id } })));
  if (!data) return problem ? <Notice problem={problem} /> : <Waiting />;
  const { began_at, ended_at, traffic, faults, unlisted_faults } = data;
  return (
    <>
      <Notice problem={problem} />
      <Panel title={data.summary}>
        <Facts
          facts={{
            State: <IncidentState of={data} />,
            Impact: data.impact,
            Began: timeOf(began_at),
            Ended: ended_at && `${timeOf(ended_at)}. ${data.resolution ?? ""}`,
            "Open for": lasted(began_at, ended_at),
            Requests: `${amount(traffic.requests)}, with ${amount(traffic.failovers)} failovers`,
            Errors: <Errors of={{ requests: traffic.requests, errors: traffic.failed }} />,
            Services:
              data.services.length > 0 &&
              data.services.map(({ name, namespace }) => (
                <a key={`${namespace} ${name}`} class="apart" href={linkTo("service", { name, namespace })}>
                  {name}
                </a>
              )),
          }}
        />
      </Panel>
      <div class="side-by-side">
        <Changes of={data} />
        <Destinations of={data} />
      </div>
      <Panel title="Who saw what" aside={unlisted_faults > 0 && <span>and {unlisted_faults} more faults</span>}>
        <ul class="evidence">
          {faults.map((fault) => (
            <Evidence key={`${fault.kind} ${fault.namespace} ${fault.name} ${fault.began_at}`} of={fault} />
          ))}
        </ul>
      </Panel>
      <Deliveries of={id} />
    </>
  );
}

function Changes({ of: { changes, began_at } }: { of: IncidentAnswer }) {
  return (
    <Panel title="What changed just before">
      {changes.length === 0 && <p class="dim">No apply, split, drain or new version was recorded.</p>}
      <ul class="evidence">
        {changes.map(({ at, action, target, summary, by }) => (
          <li key={`${at} ${action} ${target}`}>
            <p>{summary}</p>
            <p class="dim">
              {at > began_at ? "after the start" : `${ago(Date.parse(began_at) - Date.parse(at))} before`}, at{" "}
              {timeOf(at)}
              {by && `, by ${by}`}
            </p>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function Destinations({ of: { traffic, decisions } }: { of: IncidentAnswer }) {
  return (
    <Panel title="Where clients went">
      {traffic.clusters.length === 0 && <p class="dim">No request reached a cluster.</p>}
      <ul class="links">
        {traffic.clusters.map(({ cluster_id: id, requests }) => (
          <li key={id}>
            <a href={linkTo("cluster", { id })}>{id}</a>
            <Meter part={requests / traffic.requests} says={amount(requests)} isShare />
          </li>
        ))}
        {decisions.map(({ decision_id, service, near, cluster_id }) => (
          <li key={decision_id}>
            <span>
              {service} near {near} → {cluster_id ?? "no cluster"}
            </span>
            <a href={linkTo("routes", { decision: decision_id })}>Replay</a>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function Evidence({ of: { kind, name, cluster_id, began_at, ended_at, outcome, seen } }: { of: Fault }) {
  return (
    <li>
      <p>
        <Badge state={FAULTS[kind]} tone={ended_at === null ? "bad" : "plain"} />{" "}
        {cluster_id === null ? (
          <strong>{name}</strong>
        ) : (
          <a href={linkTo("cluster", { id: cluster_id })}>{cluster_id}</a>
        )}{" "}
        <span class="dim">
          since {timeOf(began_at)}
          {ended_at && `, ${outcome ?? "ended"} after ${lasted(began_at, ended_at)}`}
        </span>
      </p>
      {seen.map(({ hub_id, region, detail }) => (
        <p key={hub_id}>
          <span class="dim">
            {hub_id} in {region}:
          </span>{" "}
          {detail}
        </p>
      ))}
    </li>
  );
}
