import type { ReplyTo, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { answeredBy } from "./ask.ts";
import type { HubContext } from "./context.ts";
import { broadestFirst } from "./members.ts";

/** Prefers the hubs of the global group, because they are the first to know of an apply. */
export async function askBroadest<K extends RequestKind>(c: HubContext, question: RequestOf<K>): Promise<ReplyTo<K>> {
  const { addressed, deployment, hubs } = c.env;
  return answeredBy(c, await (addressed === null ? hubs.among(broadestFirst(deployment)) : hubs).ask(question));
}
