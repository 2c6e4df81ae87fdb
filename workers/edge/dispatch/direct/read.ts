/** Answers a usual `GET` without Hono, with the functions of the full path. */
import type { Reply } from "../../../../hub-core/base/problem.ts";
import { type Awaitable, andThen } from "../../../base/awaitable.ts";
import { type Check, exceededLimit, hasBody, type RequestHead, refusal } from "../../filters/http/index.ts";
import type { DirectCall } from "./direct-call.ts";

export interface Read<Input, Answer> {
  /** The pattern of the path, which labels the metrics. */
  readonly route: string;
  readonly permission: Check;
  readonly run: (c: DirectCall, input: Input) => Awaitable<Reply<Answer>>;
  readonly toJson: (answer: Answer) => string;
}

/** The phases authorize, operate and respond, for valid input. */
export function serveRead<Input, Answer>(
  { route, permission, run, toJson }: Read<Input, Answer>,
  c: DirectCall,
  input: Input,
): Awaitable<Response> {
  const operate = (): Awaitable<Reply<Answer>> =>
    andThen(permission.check(c), (problem) => (problem ? refusal(problem) : run(c, input)));
  return c.sendReply(route, operate, toJson);
}

/** Whether the phase "screen" would refuse the request or change its response. */
export function needsScreening(head: RequestHead): boolean {
  return hasBody(head) || headNeedsScreening(head);
}

export function headNeedsScreening(head: RequestHead): boolean {
  return head.headers.has("origin") || head.headers.has("upgrade") || exceededLimit(head) !== null;
}
