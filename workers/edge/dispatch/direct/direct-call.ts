/** A call on a direct path. Its methods are the ending that all direct paths share: the problem, the headers and `respond`. */
import type { Reply } from "../../../../hub-core/base/problem.ts";
import type { Awaitable } from "../../../base/awaitable.ts";
import {
  defect,
  type HttpProblem,
  problemBody,
  problemHeaders,
  type RequestHead,
  refusal,
} from "../../filters/http/index.ts";
import { PlainCall } from "../../filters/plain-call.ts";
import { respond } from "../../filters/respond.ts";
import { offerSession } from "../../handlers/sessions/offer.ts";
import { jsonResponse } from "./reused-headers.ts";

/** A request as the phase "receive" has read it. */
export interface ReceivedRequest {
  readonly request: Request;
  readonly head: RequestHead;
  readonly target: Pick<URL, "pathname" | "search">;
}

interface Encoded<Body = string> {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: Body;
}

/** In each method, `route` is the pattern of the path, which labels the metrics. */
export class DirectCall extends PlainCall {
  readonly #startedAt = Date.now();

  /** Runs an operation, and sends its reply as JSON. */
  sendReply<Answer>(
    route: string,
    operate: () => Awaitable<Reply<Answer>>,
    toJson: (answer: Answer) => string,
  ): Awaitable<Response> {
    return this.#attempt(operate, refusal, (reply) => {
      const encoded = reply.ok
        ? { status: reply.status, headers: this.responseHeaders, body: toJson(reply.value) }
        : this.#encodeProblem(reply.problem);
      offerSession(this, encoded.headers);
      return this.sendEncoded(route, encoded);
    });
  }

  /** Sends a body with the API's usual headers. */
  sendEncoded(route: string, { status, headers, body }: Encoded<BodyInit | null>): Response {
    return jsonResponse(this.req.url, body, status, this.#respond(route, status, headers));
  }

  /** Passes on the response that `obtain` returns. It may be a cluster's, so it does not get the API's usual headers. */
  passOn(route: string, obtain: () => Awaitable<Response>): Awaitable<Response> {
    const refuse = (problem: HttpProblem): Response => this.problemResponse(problem);
    return this.#attempt(obtain, refuse, (response) => {
      const { status, headers, webSocket } = response;
      const added = this.#respond(route, status, {});
      if (!webSocket) for (const name in added) headers.set(name, added[name] as string);
      return response;
    });
  }

  /** Returns a response for `passOn`. */
  problemResponse(problem: HttpProblem, more?: Record<string, string>): Response {
    const { status, headers, body } = this.#encodeProblem(problem);
    return new Response(body, { status, headers: { ...headers, ...more } });
  }

  #encodeProblem(problem: HttpProblem): Encoded {
    const headers = { ...this.responseHeaders, ...problemHeaders(problem) };
    return { status: problem.status, headers, body: JSON.stringify(problemBody(problem)) };
  }

  /** Sends the outcome of `work`, or a 500 if it throws. It creates no promise if `work` returns none. */
  #attempt<Outcome>(
    work: () => Awaitable<Outcome>,
    refuse: (problem: HttpProblem) => Outcome,
    send: (outcome: Outcome) => Response,
  ): Awaitable<Response> {
    const fail = (error: unknown): Response => send(refuse(defect(this.env.telemetry, this.req.path, error)));
    try {
      const outcome = work();
      return outcome instanceof Promise ? outcome.then(send, fail) : send(outcome);
    } catch (error) {
      return fail(error);
    }
  }

  #respond(route: string, status: number, headers: Record<string, string>): Record<string, string> {
    return respond(this, { method: this.req.method, route, status, startedAt: this.#startedAt }, headers);
  }
}
