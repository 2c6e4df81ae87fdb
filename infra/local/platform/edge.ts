/** Applies the limits to the Worker's own handlers. */
import { answerForCloudflare } from "./conditions.ts";
import { Invocation, scopes } from "./invocation.ts";
import { enforcementOf, LIMITS } from "./limits.ts";
import { weakened } from "./network.ts";
import { type Bindings, CHAIN_HEADER, depthOf, limitBindings } from "./outgoing.ts";

export type Edge = Required<Pick<ExportedHandler<Bindings>, "fetch" | "scheduled">>;

export function limitEdge(edge: Edge): Edge {
  return {
    async fetch(request, env, ctx) {
      const invocation = new Invocation("edge", request, depthOf(request));
      const refusal = refuse(request, env, invocation);
      if (refusal) return refusal;
      const responded = limitWaitUntil(ctx, () => invocation.exceeded("wait_until_ms"));
      let isStream = false;
      try {
        const response = await scopes.run({ invocation }, () => edge.fetch(request, limitBindings(env), ctx));
        isStream = response.headers.get("content-type")?.startsWith("text/event-stream") ?? false;
        return enforcementOf(env).hasNetwork ? weakened(request, response) : response;
      } finally {
        if (isStream) request.signal.addEventListener("abort", responded);
        else responded();
      }
    },
    scheduled(event, env, ctx) {
      const invocation = new Invocation("edge", "cron", 1);
      return scopes.run({ invocation }, () => edge.scheduled(event, limitBindings(env), ctx));
    },
  };
}

function refuse(request: Request, env: Bindings, invocation: Invocation): Response | null {
  const { headers } = request;
  const { isStrict, hasNetwork } = enforcementOf(env);
  const isFromWorker = headers.has(CHAIN_HEADER);
  const answer = hasNetwork ? answerForCloudflare(request, isFromWorker) : null;
  if (answer) return answer;
  if (invocation.depth > LIMITS.call_depth) {
    invocation.exceeded("call_depth");
    return new Response(`error code: 1019 (more than ${LIMITS.call_depth} invocations in one chain)\n`, {
      status: 508,
    });
  }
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
