import type { SiteList } from "../../../../hub-core/apply/answers.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { judged, type StatusRow } from "../../status-rows.ts";

export function siteRows({ sites }: SiteList, recent: Traffic | null): StatusRow[] {
  const rows = sites.map(
    ({ namespace, hosts: [name = ""], service, paths, state, redirect_to, maintenance_since }): StatusRow => {
      const detail = redirect_to
        ? `redirects to ${redirect_to}`
        : [...new Set([service, ...paths.map((path) => path.service)])].join(", ");
      const countedIn = (traffic: Traffic) =>
        traffic.sites.filter((one) => one.namespace === namespace && one.site === name);
      return { name, namespace, service, detail, state: maintenance_since ? "maintenance" : state, countedIn };
    },
  );
  return judged(rows, recent);
}
