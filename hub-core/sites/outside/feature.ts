import type { Feature } from "../../hub/feature.ts";
import type { OutsideCheck, OutsideResult } from "./check.ts";
import { Observer, type ObserverNeeds, type OutsideMethod } from "./observer.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    outside: {
      state: Observer;
      /** Each one results in one `checked-outside`. */
      effect: { readonly kind: "check-outside"; readonly check: OutsideCheck };
      event: {
        readonly kind: "checked-outside";
        readonly url: string;
        readonly token?: number | undefined;
        readonly results: readonly OutsideResult[];
      };
    };
  }
}

declare module "../../hub/contract.ts" {
  interface HubOptions {
    /** How the runner checks sites from outside: by name on Cloudflare, by address on a node, and otherwise not at all. */
    readonly outside?: OutsideMethod | undefined;
  }
}

export const outside: Feature<"outside", ObserverNeeds> = {
  name: "outside",
  needs: ["declarations", "dns", "incidents"],
  records: [],
  open: (hub, options) => {
    const observer = new Observer(hub, options.outside);
    hub.incidents.sites = observer;
    return observer;
  },
  isUsed: (hub) => hub.declarations.all().length > 0,
  tick: (hub, ctx) => hub.outside.checks.tick(ctx),
  review: (hub) => hub.outside.review(),
  nextDeadline: (hub) => hub.outside.checks.nextDeadline(),
  events: {
    "checked-outside": (hub, { url, token, results }) => {
      if (token === undefined && hub.outside.checks.checked(url, results, hub.now)) hub.incidents.viewsChanged();
    },
  },
  requests: {},
};
