/** Says which endpoints of a cluster fail their visitors, since when and why. */
import { sickText } from "../../../hub-core/services/passive-health/text.ts";
import type { Cluster } from "../api.ts";
import { SinceTime } from "./ago.tsx";

export function SickEndpoints({ sick }: { sick: NonNullable<Cluster["sick_endpoints"]> }) {
  return (
    <>
      {sick.map((one) => (
        <p key={`${one.service} ${one.url}`}>
          {one.url} {sickText(one)}: {one.reason}, since{" "}
          <SinceTime since={{ at: Date.parse(one.since_at), isExact: true }} />
        </p>
      ))}
    </>
  );
}
