/** Connects a copy to the simulated platform. */
import { sleep } from "../../../../lib/waits.ts";
import { type Server, SILENCE_MS } from "../../bill/platform.ts";
import { CLOSED, type Copy } from "./copy.ts";
import { COPY_HEADER, VISIT_HEADER } from "./scene.ts";

/** The statuses from 520 on are Cloudflare's, for a broken, a refused and an unanswered connection. */
export function serverOf(
  copy: Copy,
  serve: (path: string, visit: string | null) => Promise<number>,
  headersOf?: (path: string) => Record<string, string>,
): Server {
  return {
    place: copy.place,
    get isListening() {
      return copy.link === "up";
    },
    get isSilent() {
      return copy.link === "drops";
    },
    async answer(request) {
      if (copy.link === "refuses") return new Response(null, { status: 521 });
      if (copy.link === "drops") return sleep(SILENCE_MS).then(() => new Response(null, { status: 522 }));
      if (request.body) await request.arrayBuffer();
      const path = new URL(request.url).pathname;
      const status = await serve(path, request.headers.get(VISIT_HEADER));
      if (!this.isListening || status === CLOSED) return new Response(null, { status: CLOSED });
      return new Response(null, {
        status,
        headers: { [COPY_HEADER]: copy.id, ...(status === 200 && headersOf?.(path)) },
      });
    },
  };
}
