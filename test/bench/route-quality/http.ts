/** The judge's own requests. `node:http` takes a third of the CPU time of `fetch`, which the federations need. */
import { Agent, request } from "node:http";
import type { Patience } from "../../planet/local-planet.ts";

export interface Reply {
  /** 0 if no response arrived. `text` then has the reason. */
  readonly status: number;
  readonly text: string;
}

/** Closes an idle connection before a server of Node would, so that no request meets a closing connection. */
const agent = new Agent({ keepAlive: true, timeout: 4_000 });
const ANSWER_WITHIN_MS = 20_000;

/** A GET, or with `json` a POST. */
export function send(url: string, token: string | null, json?: object): Promise<Reply> {
  const headers = {
    "user-agent": "route-quality",
    ...(token !== null && { authorization: `Bearer ${token}` }),
    ...(json && { "content-type": "application/json" }),
  };
  return new Promise((resolve) => {
    const failed = (error: Error): void => resolve({ status: 0, text: error.message });
    const options = { agent, headers, method: json ? "POST" : "GET", timeout: ANSWER_WITHIN_MS };
    const sent = request(url, options, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part) => {
        text += part;
      });
      response.on("end", () => resolve({ status: response.statusCode ?? 0, text })).on("error", failed);
    });
    sent.on("timeout", () => sent.destroy(new Error("no answer in time"))).on("error", failed);
    sent.end(json && JSON.stringify(json));
  });
}

/** Frequent polls would take CPU time from the federations. A malformed answer is not retried. */
export const slowly = (withinMs: number): Patience => ({
  withinMs,
  everyMs: 1_000,
  isFatal: (error) => error instanceof SyntaxError || error instanceof TypeError,
});
