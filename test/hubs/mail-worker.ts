/** A worker that sends one e-mail for each request, and answers with its outcome. */
import { sendMail } from "../../durable-objects/services/send-mail.ts";
import type { Post } from "../../hub-core/services/notifications/index.ts";

export default {
  async fetch(request: Request, env: Record<string, Fetcher>): Promise<Response> {
    const name = new URL(request.url).pathname.slice(1);
    const network = env[name] ?? null;
    // With a network, the host passes as a public name would, and only its address decides.
    const reach = { mayBePrivate: name === "", mayBeBare: false, networks: { of: () => network } as never };
    return Response.json(await sendMail((await request.json()) as Post, reach, network));
  },
};
