/** The requests about sites, and their answers. */

import type { Caller } from "../base/caller.ts";
import type { ReplyContext } from "../base/machine/outbox.ts";
import { answered, type Reply } from "../base/problem.ts";
import { type ClusterId, unreachable } from "../base/types.ts";
import { type GroupRevision, SECRET_PREFIX } from "../base/wire/key-values.ts";
import { GLOBAL_GROUP } from "../base/wire/log.ts";
import type { Host, States } from "../hub/feature.ts";
import { ACTIVE_PREFIX } from "../services/active/decision.ts";
import { emptyDeclaration } from "../services/declaration/declaration.ts";
import { type ServiceHost, serviceHostsOf } from "../services/declaration/service-hosts.ts";
import { isListed, type NamespaceFilter } from "../services/namespace-filter.ts";
import { visitedStateOf } from "../services/serving/hub-state.ts";
import type { Declared } from "../services/store/declarations.ts";
import { closureOf } from "../services/store/stored-form.ts";
import { keptHostsOf } from "../sites/dns/targets.ts";
import type { SiteHosts } from "../sites/site-hosts.ts";
import type { Exported, SiteList, SiteVersions } from "./answers.ts";
import { hostsOf } from "./conflicts.ts";
import { listSites, withAddresses } from "./listing.ts";
import type { Switch } from "./maintenance.ts";
import {
  type Plan,
  type PlanParts,
  type PlanRequest,
  planOf,
  planSwitch,
  type SavedDeclaration,
  type SitesWrite,
  type SwitchPlan,
} from "./plan.ts";
import { withoutSecrets } from "./secrets.ts";

/** Any hub answers these from what it knows, also without a quorum. */
type LocalRequest =
  | ({ readonly kind: "sites-list" } & NamespaceFilter)
  | {
      readonly kind: "site-hosts";
      /** The namespace in which the caller wants to open a tunnel. */
      readonly tunnelIn?: string;
    }
  | { readonly kind: "sites-export"; readonly namespace: string }
  | { readonly kind: "service-hosts"; readonly namespace: string }
  | { readonly kind: "sites-versions"; readonly namespace: string }
  | { readonly kind: "sites-progress"; readonly namespace: string };

/** These need a member of the global group, and its quorum. They carry secrets. */
export type GlobalRequest =
  | ({ readonly kind: "sites-plan" } & PlanRequest)
  | ({
      readonly kind: "sites-write";
      readonly action: PlanRequest["wanted"]["kind"] | "maintenance_on" | "maintenance_off";
      /** The site whose maintenance is switched. */
      readonly host?: string;
      readonly idempotencyKey: string;
    } & SitesWrite)
  | ({ readonly kind: "sites-switch"; readonly namespace: string } & Switch)
  | { readonly kind: "sites-backup" };

export type SitesRequest = LocalRequest | GlobalRequest;

export interface SitesAnswers {
  "sites-list": SiteList;
  "site-hosts": SiteHosts;
  "sites-export": Exported;
  "service-hosts": { readonly services: readonly ServiceHost[] };
  "sites-versions": SiteVersions;
  "sites-progress": { readonly version: number; readonly pending: readonly ClusterId[] };
  "sites-plan": Plan;
  "sites-switch": SwitchPlan;
  "sites-write": GroupRevision;
  "sites-backup": { readonly declarations: readonly SavedDeclaration[] };
}

type SitesParts = PlanParts & Pick<Host, "agreement" | "catchUp"> & States<"incidents" | "outside">;

/** Replies now or in a later step. */
export function askGlobalGroup(
  hub: SitesParts,
  id: string,
  request: GlobalRequest,
  caller: Caller | undefined,
  ctx: ReplyContext,
): void {
  if (request.kind === "sites-write") {
    const { revision: since, writes, idempotencyKey } = request;
    const prefixes = [SECRET_PREFIX, `${ACTIVE_PREFIX}${request.namespace}/`];
    const conditions = prefixes.map((prefix) => ({ kind: "unchanged", prefix, since }) as const);
    const transaction = { kind: "state-transaction", group: GLOBAL_GROUP, conditions, writes, idempotencyKey } as const;
    return hub.agreement.writeSecrets(
      id,
      request.action === "restore" ? { ...transaction, isRestored: true } : transaction,
      ctx,
    );
  }
  hub.agreement.readSecrets(id, ctx, (keyValues) => {
    // The step that confirms the read may also have applied a new declaration.
    hub.declarations.read(hub.now);
    if (request.kind === "sites-plan") return planOf(hub, keyValues, request, caller, hub.now);
    if (request.kind === "sites-switch") return planSwitch(hub, keyValues, request.namespace, request, hub.now);
    return answered({ declarations: hub.declarations.all().map((declared) => savedForm(hub, declared)) });
  });
}

function savedForm({ dns }: PlanParts, { head, declaration }: Declared): SavedDeclaration {
  const { namespace, versions, cookie_key, marks, closures } = head;
  const pauses = keptHostsOf(declaration, true).flatMap(({ host }) => {
    const { isOn, revision } = dns.pauseOf({ namespace, host });
    return isOn ? { host, revision } : [];
  });
  return {
    version: versions[0].version,
    declaration,
    cookie_key,
    ...(marks && { marks }),
    ...(closures?.length && { closures }),
    ...(pauses.length > 0 && { pauses }),
  };
}

export function answerLocally(hub: SitesParts, request: LocalRequest): Reply<SitesAnswers[LocalRequest["kind"]]> {
  const { catchUp, declarations, now, registry } = hub;
  const all = declarations.all().map(({ declaration }) => declaration);
  if (request.kind === "site-hosts") {
    const hosts = Object.fromEntries(all.map((declaration) => [declaration.namespace, hostsOf(declaration)]));
    const hubs = hub.known().map(({ hubId, address, coordinates }) => ({ id: hubId, url: address, coordinates }));
    return answered({ hosts, hubs, synced: catchUp.done(now) });
  }
  if (request.kind === "sites-list") {
    const asked = all.filter(({ namespace }) => isListed(namespace, request));
    const list = listSites(asked, {
      ...visitedStateOf(hub, hub.passiveHealth.sick),
      catalog: registry.catalog,
      activeOf: (namespace, service) => hub.active.of(namespace, service),
      sick: hub.passiveHealth.sick,
      visits: hub.incidents,
    });
    const sites = list.sites.map((site) => {
      const closure = closureOf(declarations.of(site.namespace)?.head, site);
      return closure ? { ...site, maintenance_since: closure.since } : site;
    });
    return answered(withAddresses({ ...list, sites }, asked, hub.outside.addresses()));
  }
  const { namespace } = request;
  const { head, declaration = emptyDeclaration(namespace) } = declarations.of(namespace) ?? {};
  const version = head?.versions[0].version ?? 0;
  switch (request.kind) {
    case "sites-export":
      return answered({ version, declaration: withoutSecrets(declaration) });
    case "service-hosts":
      return answered({ services: [...serviceHostsOf(declaration).values()] });
    case "sites-progress":
      return answered({ version, pending: registry.declared.pending(namespace) });
    case "sites-versions": {
      const versions = (head?.versions ?? []).map(({ stamp, request, json_bytes, packed_bytes, ...shown }) => shown);
      return answered({ namespace, versions });
    }
    default:
      return unreachable(request);
  }
}
