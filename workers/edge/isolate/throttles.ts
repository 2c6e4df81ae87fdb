/** An edge's throttles (LOAD-6). It has one for each caller and class, and for each cluster and lease. */
import { Throttles } from "../../../hub-core/base/load/throttles.ts";
import { TOKEN_HEADER } from "../../../lib/http/bearer-token.ts";
import { mayThrottle, priorityOfUrl } from "../../../lib/http/priority.ts";
import type { RequestHead } from "../../../lib/http/request-head.ts";

export function edgeThrottles(): Throttles<RequestHead> {
  return new Throttles((head) => {
    const call = priorityOfUrl(head);
    const { headers } = head;
    const caller =
      head.binding?.subject ??
      headers.get(TOKEN_HEADER) ??
      headers.get("authorization") ??
      headers.get("x-consul-token") ??
      headers.get("cf-connecting-ip");
    return mayThrottle(call) ? `${call.priority} ${call.subject} ${caller}` : null;
  });
}
