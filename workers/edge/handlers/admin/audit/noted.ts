import type { Reply } from "../../../../../hub-core/base/problem.ts";
import type { NotedAction } from "../../../../../hub-core/hub/index.ts";
import type { ContextWith, HubAccess } from "../../../hub-client/index.ts";

export async function noted(
  c: ContextWith<Pick<HubAccess, "hubs">>,
  action: NotedAction,
  target: string,
): Promise<Reply> {
  return (await c.env.hubs.ask({ kind: "audit-note", action, target })).reply;
}
