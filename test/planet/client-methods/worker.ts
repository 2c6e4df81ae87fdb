/** The user's Worker. `/steps/HOST/ROW/STEP` runs a step of the table, and other paths serve visitors. */
import { DurableObject, env, WorkerEntrypoint } from "cloudflare:workers";
import { type Client, connect as connectFully } from "../../../client/index.ts";
import { connect } from "../../../client/worker.ts";
import { stepsOf } from "./table.ts";

const { MPREG, REFUSING, PROGRAM } = env as { MPREG: Fetcher; REFUSING: Fetcher; PROGRAM: DurableObjectNamespace };
const mpreg = connect({ binding: MPREG });
const full = (): Client => connectFully({ binding: MPREG, localRouting: { services: ["checkout"] } });
const hosts = {
  small: stepsOf("small", mpreg as Client),
  full: stepsOf("full", full()),
  object: stepsOf("object", full()),
};

async function runStep(request: Request): Promise<Response> {
  const [, , host, row, step] = new URL(request.url).pathname.split("/");
  return Response.json(await hosts[host as keyof typeof hosts](Number(row), Number(step)));
}

export class Program extends DurableObject {
  override fetch(request: Request): Promise<Response> {
    return runStep(request);
  }
}

/** Stands for a region whose hubs are down. */
export class Refusing extends WorkerEntrypoint {
  override async fetch(request: Request): Promise<Response> {
    await request.arrayBuffer();
    const headers = { "content-type": "application/problem+json" };
    return Response.json({ code: "hub_unreachable", detail: "no hub answers" }, { status: 503, headers });
  }
}

export default {
  async fetch(request: Request): Promise<Response> {
    const { pathname } = new URL(request.url);
    if (pathname === "/constant") return Response.json(false);
    if (pathname === "/uncached") return Response.json((await mpreg.state.get("flags/closed"))?.value);
    if (pathname === "/route") return Response.json(await mpreg.route({ service: "checkout" }, request));
    if (pathname === "/second-region") return connect({ binding: [REFUSING, MPREG] }).fetch("checkout", request);
    if (pathname.startsWith("/steps/object/")) return PROGRAM.getByName("one").fetch(request);
    if (pathname.startsWith("/steps/")) return runStep(request);
    const closed = await mpreg.state.get<boolean>("flags/closed", { maxAgeMs: 5_000 });
    return pathname === "/cached" ? Response.json(closed?.value) : mpreg.fetch("checkout", request);
  },
};
