import type { Reply } from "../../hub-core/common/problem.ts";
import type { DurationMs, GroupId } from "../../hub-core/common/types.ts";
import type { ReplyTo, RequestKind, RequestOf } from "../../hub-core/hub/index.ts";
import type { HubContext } from "../edge-env.ts";
import {
  agreementWithin,
  askInTurn,
  groupUnknown,
  handOn,
  hostedMembers,
  membersOf,
  regionUnreachable,
  replyOf,
  type TurnOptions,
} from "../hubs/index.ts";

/** Timeout for backing up or restoring one group. It is long, because a restore commits thousands of keys. */
const GROUP_WITHIN_MS: DurationMs = 600_000;

export function isHere({ env }: HubContext, group: GroupId): boolean {
  return hostedMembers(group, env.deployment).length > 0;
}

export function askHere<K extends RequestKind>(
  c: HubContext,
  group: GroupId,
  question: RequestOf<K>,
  options: Omit<TurnOptions, "withinMs">,
): Promise<ReplyTo<K>> {
  const { deployment } = c.env;
  const withinMs = agreementWithin(deployment.federation.settings.consensus);
  return askInTurn(c, hostedMembers(group, deployment), question, { withinMs, ...options });
}

/** Sends a request for the current path, with the given query and body, to the edge of the group's region. */
export async function askElsewhere<T>(
  c: HubContext,
  group: GroupId,
  query: Readonly<Record<string, string>>,
  body: unknown,
): Promise<Reply<T>> {
  const { deployment, hubs, handover } = c.env;
  let last: Reply<T> | null = null;
  // Never redirect twice: a nonzero count means that another edge already expected the group here.
  const members = handover.redirects > 0 ? [] : membersOf(group, deployment, hubs);
  for await (const hub of members) {
    const url = new URL(c.req.url);
    url.search = new URLSearchParams(query).toString();
    const instead = { method: "POST", url: url.href, body: JSON.stringify(body) };
    const answer = await handOn(c, hub, 1, { withinMs: GROUP_WITHIN_MS, instead });
    last =
      answer instanceof Response
        ? await replyOf<T>(answer).catch((error: unknown) => regionUnreachable(hub, error, c.env.telemetry))
        : answer;
    if (last.ok || last.problem.status !== 503) break;
  }
  return last ?? groupUnknown(group, deployment, hubs);
}
