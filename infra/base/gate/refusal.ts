/** An error response of the gate itself, in the same problem format (RFC 9457) as the edges use. */
import { STATUS_CODES } from "node:http";
import { overloaded, PRIORITIES, type Priority } from "../../../hub-core/base/load/priorities.ts";
import type { Problem } from "../../../hub-core/base/problem.ts";
import { PROBLEM_TYPE, problemBody, retryAfter } from "../../../lib/http/problem.ts";

export interface RefusalForm {
  readonly isHead: boolean;
  /** A visitor of a site gets plain text. */
  readonly isVisitor: boolean;
  readonly isLast: boolean;
}

export class Refusal {
  readonly #problem: Problem;
  readonly #messages = new Map<number, Buffer>();

  constructor(problem: Problem) {
    this.#problem = problem;
  }

  /** Each form is built once, because a refusal must cost much less than a request. */
  toMessage(form: RefusalForm): Buffer {
    const key = 4 * Number(form.isHead) + 2 * Number(form.isVisitor) + Number(form.isLast);
    const message = this.#messages.get(key) ?? Buffer.from(this.#write(form));
    this.#messages.set(key, message);
    return message;
  }

  #write({ isHead, isVisitor, isLast }: RefusalForm): string {
    const { status } = this.#problem;
    const body = isVisitor ? `${STATUS_CODES[status]}\n` : JSON.stringify(problemBody(this.#problem));
    const again = retryAfter(this.#problem)["retry-after"];
    const head = [
      `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
      ...(isLast ? ["Connection: close"] : []),
      ...(again ? [`Retry-After: ${again}`] : []),
      // The runtime has got the request, so it may have passed it on to a cluster.
      ...(status === 502 && !isVisitor ? ["X-Mpreg-Attempts: 1"] : []),
      `Content-Length: ${Buffer.byteLength(body)}`,
      `Content-Type: ${isVisitor ? "text/plain" : PROBLEM_TYPE}`,
    ];
    return `${head.join("\r\n")}\r\n\r\n${isHead ? "" : body}`;
  }
}

export const OVERLOAD = Object.fromEntries(
  PRIORITIES.map((priority) => [priority, new Refusal(overloaded("gate", priority).problem)]),
) as Readonly<Record<Priority, Refusal>>;
