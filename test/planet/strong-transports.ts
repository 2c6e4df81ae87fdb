/** Sends operations on strong keys to edges, and maps the responses to outcomes. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ClientResponse } from "hono/client";
import { type Client, type EdgeApi, ProblemError, UnreachableError } from "../../client/index.ts";
import { wasNotSent } from "../../client/retry.ts";
import { PATHS_ONLY, typed } from "../../client/typed.ts";
import { type HttpAnswer, NO_ANSWER, outcomeOf } from "../linearizability/http-outcome.ts";
import { isPair, pairOutcomeOf, transactionOf } from "../linearizability/key-pair.ts";
import type { Action, Operation } from "../linearizability/operation.ts";

type Outcome = Operation["outcome"];
export type Transport = (action: Action) => Promise<Outcome>;

const PATIENCE_MS = 6_000;
const RETRY_AFTER_MS = 150;

/** Plain HTTP. While the outcome is unknown, the request is repeated at the next edge with the same Idempotency-Key. */
export function overHttp(edges: readonly string[], token: string): Transport {
  return async (action) => {
    const headers = {
      authorization: `Bearer ${token}`,
      ...(edges.length > 1 && { "idempotency-key": crypto.randomUUID() }),
    };
    let inDoubt = false;
    for (const edge of edges) {
      const outcome = await attempt(edge, headers, action);
      if (outcome.kind !== "unknown" && !(outcome.kind === "refused" && inDoubt)) return outcome;
      inDoubt = true;
      await sleep(RETRY_AFTER_MS);
    }
    return NO_ANSWER;
  };
}

/** The TypeScript client, which handles sessions, retries and idempotency keys by itself. */
export function overClient(client: Client): Transport {
  return async (action) => {
    try {
      let status = 0;
      const body = await client.call(async (edge) => {
        const response = await send(edge, action);
        status = response.status;
        return response;
      });
      return interpret(action, { status, body });
    } catch (error) {
      if (error instanceof ProblemError) return interpret(action, { status: error.status, body: error.problem });
      if (error instanceof UnreachableError) return NO_ANSWER;
      throw error;
    }
  };
}

async function attempt(url: string, headers: Readonly<Record<string, string>>, action: Action): Promise<Outcome> {
  const edge = typed((input, init) =>
    fetch(String(input).replace(PATHS_ONLY, url), {
      ...init,
      headers: { ...Object.fromEntries(new Headers(init?.headers)), ...headers },
      signal: AbortSignal.timeout(PATIENCE_MS),
    }),
  );
  let answer: HttpAnswer;
  try {
    const response = await send(edge, action);
    answer = { status: response.status, body: await response.text() };
  } catch (error) {
    return wasNotSent(error) ? { kind: "refused", code: "connection_refused" } : NO_ANSWER;
  }
  return interpret(action, { ...answer, body: JSON.parse(String(answer.body)) });
}

function send({ api }: EdgeApi, action: Action): Promise<ClientResponse<unknown, number, string>> {
  const { key } = action;
  const single = api.state[":key{[^]+}"];
  if (action.kind === "read") {
    const query = { consistency: action.consistency };
    return isPair(key) ? api.state.$get({ query: { ...query, prefix: key } }) : single.$get({ param: { key }, query });
  }
  if (isPair(key)) return api.transactions.$post({ header: {}, json: transactionOf(action) });
  const expect = action.kind === "write" ? null : action.expect;
  const header =
    expect === "absent" ? { "if-none-match": "*" as const } : expect === null ? {} : { "if-match": `"${expect}"` };
  const input = { param: { key }, query: {}, header };
  return action.kind === "delete" ? single.$delete(input) : single.$put({ ...input, json: action.value });
}

function interpret({ key, kind }: Action, answer: HttpAnswer): Outcome {
  return isPair(key) ? pairOutcomeOf(kind, answer) : outcomeOf(kind, answer);
}
