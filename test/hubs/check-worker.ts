/** A worker that makes one health check for each request, and answers with its outcome. */
import { connect } from "cloudflare:sockets";
import { httpCheck } from "../../durable-objects/checks/index.ts";
import type { HttpCheck } from "../../hub-core/base/checks/outcome.ts";

export default {
  async fetch(request: Request): Promise<Response> {
    return Response.json(await httpCheck((await request.json()) as HttpCheck, connect));
  },
};
