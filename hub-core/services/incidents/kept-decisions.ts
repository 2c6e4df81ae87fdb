/** Makes routing decisions that carry their own slice of the catalog, so that any hub can replay them months later. */
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Reply } from "../../base/problem.ts";
import { DEFAULT_NAMESPACE, type HubId, type Millis } from "../../base/types.ts";
import { RELEASED_VERSION } from "../../base/wire/versions.ts";
import { SliceCopy, SliceSource } from "../../catalog/mirror/index.ts";
import { type DecisionAnswer, describeDecision, type MadeDecision, replayOn } from "../../catalog/replay/index.ts";
import type { RouteQuestion, RoutingAnswers } from "../../catalog/routing/index.ts";
import { migrateSlice, type Supplement } from "../../migrations/catalog-copies.ts";
import { KEPT_DECISIONS_BYTES, type KeptDecisions } from "./records.ts";

type Question = MadeDecision["question"];
/** 0.5.0 and 0.6.0 put the supplement of the slice into each question. */
type KeptQuestion = Question & { readonly supplement?: Supplement };

/** Leaves out the last questions until their slice fits. Returns null if not even that of the first one does. */
export function keepDecisions(
  catalog: CatalogView,
  hubId: HubId,
  questions: readonly Question[],
  at: Millis,
): KeptDecisions | null {
  if (questions.length === 0) return null;
  const namespaces = questions.map(namespaceOf);
  const services = [...new Set(questions.map(({ service }) => service))];
  // The previous release replays the decisions too, during an update and after a rollback.
  const sections = new SliceSource(catalog).sections(services, namespaces, RELEASED_VERSION).map(({ items }) => items);
  const texts = questions.map((question) => JSON.stringify(question));
  if (new TextEncoder().encode([...sections, ...texts].join("")).length > KEPT_DECISIONS_BYTES)
    return keepDecisions(catalog, hubId, questions.slice(0, -1), at);
  const slice = { at, hubId, protocol: RELEASED_VERSION, sections };
  const decisions = questions.map((question, index) => {
    const text = texts[index] as string;
    const reply = replayKept(slice, text);
    const chosen = reply.ok ? reply.value.chosen.cluster_id : null;
    const { decisionId, service } = question;
    return { decisionId, namespace: namespaceOf(question), service, question: text, chosen };
  });
  return { ...slice, decisions };
}

export function describeKept({ at }: KeptDecisions, question: string): DecisionAnswer {
  return describeDecision(madeOf(at, question), true);
}

export function replayKept(
  { at, hubId, protocol, sections }: Omit<KeptDecisions, "decisions">,
  question: string,
): Reply<RoutingAnswers["route"]> {
  const copy = new SliceCopy();
  copy.apply(
    migrateSlice({
      supplement: (JSON.parse(question) as KeptQuestion).supplement,
      protocol_version: protocol,
      changed_at: at,
      sections: sections.map((items, index) => ({ digest: String(index), items })),
    }),
  );
  return replayOn(copy.mirror, hubId, madeOf(at, question));
}

/** A copy of a slice counts its own versions, and this is its first. */
function madeOf(at: Millis, question: string): MadeDecision {
  const { supplement: _, ...asked } = JSON.parse(question) as KeptQuestion;
  return { question: asked, at, heardAt: at, version: 1, synced: true };
}

function namespaceOf({ namespace }: RouteQuestion): string {
  return namespace ?? DEFAULT_NAMESPACE;
}
