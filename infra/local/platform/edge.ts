/** Applies the limits to the Worker's own handlers. */
import { WorkerEntrypoint } from "cloudflare:workers";
import { answerForCloudflare } from "./conditions.ts";
import { Invocation, scopes } from "./invocation.ts";
import { enforcementOf, LIMITS } from "./limits.ts";
import { weakened } from "./network.ts";
import { type Bindings, CHAIN_HEADER, depthOf, limitBindings } from "./outgoing.ts";

/** At least the Worker that has the binding precedes a call to an entrypoint. */
const BOUND_DEPTH = 2;

export type Edge = Required<Pick<ExportedHandler<Bindings>, "fetch" | "scheduled">>;

export function limitEdge(edge: Edge): Edge {
  return {
    async fetch(request, env, ctx) {
      const invocation = new Invocation("edge", request, depthOf(request));
      const refusal = refuse(request, env, invocation);
      if (refusal) return refusal;
      const response = await respond(invocation, request, ctx, () => edge.fetch(request, limitBindings(env), ctx));
      return enforcementOf(env).hasNetwork ? weakened(request, response) : response;
    },
    scheduled(event, env, ctx) {
      const invocation = new Invocation("edge", "cron", 1);
      return scopes.run({ invocation }, () => edge.scheduled(event, limitBindings(env), ctx));
    },
  };
}

type Entrypoint = new (
  ctx: ExecutionContext,
  env: Bindings,
) => { fetch(request: Request): Response | Promise<Response> };

/** A call through a service binding passes no zone, so it needs no `User-Agent`, and its ETag stays strong. */
export function limitEntrypoint(Unlimited: Entrypoint): Entrypoint {
  return class extends WorkerEntrypoint<Bindings> {
    override async fetch(request: Request): Promise<Response> {
      const { ctx, env } = this;
      const invocation = new Invocation("edge", request, Math.max(BOUND_DEPTH, depthOf(request)));
      const handle = (): Response | Promise<Response> => new Unlimited(ctx, limitBindings(env)).fetch(request);
      return refuseDepth(invocation) ?? respond(invocation, request, ctx, handle);
    }
  };
}

async function respond(
  invocation: Invocation,
  request: Request,
  ctx: ExecutionContext,
  handle: () => Response | Promise<Response>,
): Promise<Response> {
  const responded = limitWaitUntil(ctx, () => invocation.exceeded("wait_until_ms"));
  let isStream = false;
  try {
    const response = await scopes.run({ invocation }, handle);
    isStream = response.headers.get("content-type")?.startsWith("text/event-stream") ?? false;
    return response;
  } finally {
    if (isStream) request.signal.addEventListener("abort", responded);
    else responded();
  }
}

function refuseDepth(invocation: Invocation): Response | null {
  if (invocation.depth <= LIMITS.call_depth) return null;
  invocation.exceeded("call_depth");
  return new Response(`error code: 1019 (more than ${LIMITS.call_depth} invocations in one chain)\n`, { status: 508 });
}

function refuse(request: Request, env: Bindings, invocation: Invocation): Response | null {
  const { headers } = request;
  const { isStrict, hasNetwork } = enforcementOf(env);
  const isFromWorker = headers.has(CHAIN_HEADER);
  const answer = (hasNetwork ? answerForCloudflare(request, isFromWorker) : null) ?? refuseDepth(invocation);
  if (answer) return answer;
  if (headers.get("user-agent")) return null;
  invocation.exceeded("user_agent");
  if (!isFromWorker && !isStrict) return null;
  return new Response("error code: 1010 (send a User-Agent header)\n", { status: 403 });
}

/**
 * Ends background work 30 s after the response. The runtime cancels a request's work once it has nothing to wait for.
 * Replaces `ctx.waitUntil`. Call the returned function when the response has been sent.
 */
function limitWaitUntil(ctx: Pick<ExecutionContext, "waitUntil">, exceeded: () => void): () => void {
  const { waitUntil } = ctx;
  let pending = 0;
  let hasResponded = false;
  let deadline: number | null = null;
  let timer: ReturnType<typeof setTimeout> | null = null;
  let expiry: PromiseWithResolvers<void> | null = null;

  // Arm the timer only if background work is still pending after the response, which is rare.
  const updateTimer = (): void => {
    if (timer !== null) clearTimeout(timer);
    if (pending === 0 || !hasResponded) return;
    deadline ??= Date.now() + LIMITS.wait_until_ms;
    timer = setTimeout(() => {
      exceeded();
      expiry?.resolve();
    }, deadline - Date.now());
  };

  ctx.waitUntil = (work) => {
    expiry ??= Promise.withResolvers();
    pending += 1;
    updateTimer();
    const finished = Promise.resolve(work).finally(() => {
      pending -= 1;
      updateTimer();
    });
    waitUntil.call(ctx, Promise.race([finished, expiry.promise]));
  };

  return () => {
    hasResponded = true;
    updateTimer();
  };
}
