/** The incidents view: the list with the receivers of notifications, or the incident that the URL names. */
import { queryParam, setQuery } from "../../address.ts";
import { Choice } from "../../parts/choice.tsx";
import { Incidents } from "../../parts/incidents.tsx";
import { Incident } from "./incident.tsx";
import { Receivers } from "./notifications.tsx";

const PERIODS = { "7 d": null, "30 d": "30d", "90 d": "90d" };

export default function IncidentsView() {
  const id = queryParam("id");
  const since = queryParam("since");
  if (id !== null) return <Incident key={id} id={id} />;
  return (
    <>
      <Choice title="Period" options={PERIODS} chosen={since} choose={(chosen) => setQuery({ since: chosen })} />
      <Incidents title="Open and recent" query={{ since: since ?? "7d" }} most={25} />
      <Receivers />
    </>
  );
}
