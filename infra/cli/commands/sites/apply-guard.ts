/** Guards `mpreg apply` and `mpreg rollback`, which replace all that a namespace declares. */
import { APPLY_WITHIN_MS } from "../../../../client/timeouts.ts";
import { type Applied, type DeclarationChange, recipientText } from "../../../../hub-core/apply/answers.ts";
import { noClusterText } from "../../../../hub-core/base/service-name.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { type Consent, guard } from "../../guard.ts";
import { lookUp, readIfPresent } from "../look-up.ts";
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
  const recipients = (planned.recipients ?? []).map(recipientText);
  const losses = [...strandedLines(planned), ...removals, ...changes.flatMap(failoverLosses), ...recipients];
  const adviceOnSecrets = recipients.length > 0 ? "Remove each registered cluster that you do not trust" : undefined;
  await guard(losses, consent, removals.length > 0 ? advice : adviceOnSecrets);
}

/**
 * Names the changes of the latest rollback that `planned` would undo. A rollback changes no file, so a pipeline's next
 * run would otherwise bring the bad version back. Throws if a look-up fails.
 */
export async function undoneRollback(target: Target, { namespace, changes }: Applied): Promise<string[]> {
  if (changes.length === 0) return [];
  const listed = await readIfPresent(target, ({ api }) => api.sites.versions.$get({ query: { namespace } }));
  const [latest, withdrawn] = listed?.versions ?? [];
  if (!latest?.restores || !withdrawn) return [];
  const json = { namespace, version: withdrawn.version, dry_run: true };
  const header = { prefer: "return=minimal" };
  const back = await callOk(target, ({ api }) => api.sites.rollback.$post({ header, json }), {
    timeoutMs: APPLY_WITHIN_MS,
  });
  const rolledBack = new Map(back.changes.flatMap(editsOf));
  return changes
    .flatMap(editsOf)
    .filter(([subject, outcome]) => rolledBack.get(subject) === outcome)
    .map(
      ([subject]) => `${latest.applied_by || "an operator"} has rolled back ${subject}, and this file would undo that`,
    );
}

function editsOf({ action, kind, name, fields }: DeclarationChange): [subject: string, outcome: string | null][] {
  const subject = `the ${kind} ${name}`;
  if (action === "change") return fields.map(({ field, to }) => [`${field} of ${subject}`, to]);
  return [[`the ${action === "add" ? "addition" : "removal"} of ${subject}`, action]];
}

/** Only a dry run reports such services. */
export function strandedLines({ namespace, stranded = [] }: Applied): string[] {
  return stranded.map(({ service, filter, reasons }) =>
    [noClusterText({ namespace, service }, filter), ...reasons.slice(0, 1).map((reason) => `(${reason})`)].join(" "),
  );
}

const MOST_NAMED = 10;

function listed(kind: DeclarationChange["kind"], changes: readonly DeclarationChange[]): string {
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
