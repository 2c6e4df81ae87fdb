/** Guards `mpreg apply` and `mpreg rollback`, which replace all that a namespace declares. */
import type { Applied, Change } from "../../../../hub-core/apply/answers.ts";
import { noClusterText } from "../../../../hub-core/base/service-name.ts";
import type { Target } from "../../../base/api.ts";
import { type Consent, guard } from "../../guard.ts";
import { lookUp } from "../look-up.ts";
import { failoverLosses } from "./changed-fields.ts";

/** `planned` is the answer to a dry run. */
export async function guardApply(target: Target, planned: Applied, consent: Consent, advice: string): Promise<void> {
  const { namespace, changes } = planned;
  const removed = changes.filter(({ action, kind }) => action === "remove" && kind !== "namespace");
  const unused = removed.some(({ kind }) => kind === "cluster") ? await unusedClusters(target, namespace) : [];
  const lost = removed.filter(({ kind, name }) => kind !== "cluster" || !unused.includes(name));
  const removals = [...Map.groupBy(lost, ({ kind }) => kind)].map(
    ([kind, own]) => `the namespace ${namespace} would lose ${listed(kind, own)}`,
  );
  const losses = [...strandedLines(planned), ...removals, ...changes.flatMap(failoverLosses)];
  await guard(losses, consent, removals.length > 0 ? advice : undefined);
}

/** An older edge reports none. */
export function strandedLines({ namespace, stranded = [] }: Applied): string[] {
  return stranded.map(({ service, reasons }) =>
    [noClusterText({ namespace, service }), ...reasons.slice(0, 1).map((reason) => `(${reason})`)].join(" "),
  );
}

const MOST_NAMED = 10;

function listed(kind: Change["kind"], changes: readonly Change[]): string {
  const names = changes.slice(0, MOST_NAMED).map(({ name }) => name);
  const more = changes.length > MOST_NAMED ? ` and ${changes.length - MOST_NAMED} more` : "";
  return `the ${kind}${changes.length > 1 ? "s" : ""} ${names.join(", ")}${more}`;
}

/** Draining a cluster is the documented step before its removal. */
async function unusedClusters(target: Target, namespace: string): Promise<string[]> {
  const query = { namespace, state: "draining", limit: "1000" } as const;
  const page = await lookUp(target, ({ api }) => api.clusters.$get({ query }));
  return page?.clusters.map(({ cluster_id }) => cluster_id) ?? [];
}
