import type { Feature } from "../../hub/feature.ts";
import { type OutageOptions, Outages } from "./outages.ts";
import { type Absence, absenceRecord } from "./records.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    outages: { state: Outages; record: Absence };
  }
}

declare module "../../hub/contract.ts" {
  interface HubOptions {
    /** Only the runner knows which pauses are ordinary on its platform. Without this, no outage is announced. */
    readonly outages?: OutageOptions | undefined;
  }
}

export const outages: Feature<"outages", "declarations"> = {
  name: "outages",
  needs: ["declarations"],
  records: [absenceRecord],
  open: (hub, options) => new Outages(hub, options.outages, options.stored),
  isUsed: (hub) => hub.outages.isUsed,
  review: (hub, ctx) => hub.outages.review(ctx),
  save: (hub, ctx) => hub.outages.mark(ctx),
  nextDeadline: (hub) => hub.outages.nextDeadline(),
  recordChanged: (hub, { origin, body }) => hub.outages.changed(origin, body),
  requests: {},
};
