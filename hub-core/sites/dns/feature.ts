import { answered } from "../../base/problem.ts";
import type { Feature } from "../../hub/feature.ts";
import { forCaller, inNamespace, LISTING, READ, URGENT_WRITE } from "../../hub/requests/rules.ts";
import type { DnsAnswers, DnsRequest } from "./answers.ts";
import type { DnsCall, DnsOutcome } from "./calls.ts";
import { Dns } from "./dns.ts";
import { DNS_RECORDS, type GossipedDnsRecord } from "./records.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    dns: {
      state: Dns;
      record: GossipedDnsRecord;
      request: DnsRequest;
      answers: DnsAnswers;
      /** Each one results in one `called-dns`. */
      effect: { readonly kind: "call-dns"; readonly call: DnsCall };
      event: { readonly kind: "called-dns"; readonly id: string; readonly outcome: DnsOutcome };
    };
  }
}

export const dns: Feature<"dns", "canaries" | "declarations"> = {
  name: "dns",
  needs: ["canaries", "declarations"],
  records: DNS_RECORDS,
  open: (hub, { outside }) => new Dns(hub, outside === "by-address"),
  isUsed: (hub) => hub.declarations.hasDns || hub.dns.hasReports,
  review: (hub, ctx) => hub.dns.review(ctx),
  nextDeadline: (hub) => hub.dns.nextDeadline(),
  recordChanged: (hub, { origin, key, body }) => hub.dns.changed(origin, key, body),
  events: {
    checked: (hub, { token, outcome }) => hub.dns.checked(token, outcome, hub.now),
    "checked-outside": (hub, { token, results }) => {
      if (token !== undefined) hub.dns.visited(token, results, hub.now);
    },
    "called-dns": (hub, { id, outcome }, ctx) => hub.dns.called(id, outcome, ctx),
  },
  requests: {
    "dns-entrance": {
      ...READ,
      access: "shared",
      answer: (hub, asked, ctx) => answered(hub.dns.stateEntrance(asked, ctx)),
    },
    "dns-list": {
      ...LISTING,
      access: inNamespace,
      answer: (hub, request, ctx, asked) => answered({ hosts: hub.dns.list(forCaller(request, asked), ctx) }),
    },
    "dns-pause": {
      ...URGENT_WRITE,
      audit: ({ namespace, host, paused }) => ({
        action: paused ? "dns.pause" : "dns.resume",
        target: host ?? namespace,
      }),
      access: inNamespace,
      answer: (hub, request, ctx) => hub.dns.pause(request, ctx),
    },
  },
};
