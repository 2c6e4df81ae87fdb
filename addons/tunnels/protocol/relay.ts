/** A tunnel object's part in a request from a site process on Node. It passes everything on, and reads no HTTP. */
import type { Stream } from "./stream.ts";

export async function relay(site: Stream, agent: Stream): Promise<void> {
  site.onFailure = () => agent.reset();
  agent.onFailure = (fault) => site.reset(fault);
  agent.onInterim = (head) => site.interim(head);
  const upload = copy(site, agent).catch(() => undefined);
  try {
    const head = await agent.head();
    site.respond(head);
    await copy(agent, site);
    // After an upgrade, each direction ends by itself.
    if (head.status === 101) await upload;
  } catch {
    // `onFailure` has reset the other stream.
  }
  site.close();
  agent.close();
}

async function copy(from: Stream, to: Stream): Promise<void> {
  const whole = from.rest();
  if (whole) to.write(whole);
  else
    for await (const bytes of from) {
      to.write(bytes);
      if (to.backlog > 0) await to.drained();
    }
  await to.end(from.trailers);
}
