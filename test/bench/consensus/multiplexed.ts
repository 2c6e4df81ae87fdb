/** Connections that carry many requests at once. */
import { connect as connectHttp2 } from "node:http2";
import { connect } from "../../../client/index.ts";
import { Session } from "../../../client/session.ts";
import type { Job } from "./load.ts";

/** With `own-session`, each client has a connection. Otherwise the clients of one server share it. */
export type Via = "session" | "own-session" | "client" | "client-http" | "grpc";

export interface Sent {
  readonly method: string;
  readonly path: string;
  readonly body: string | null;
}

interface Channel {
  /** Returns the reason of a failure, or null. */
  ask(sent: Sent): Promise<string | null>;
  close(): void;
}

export function multiplexed(via: Via, { urls, clients, token }: Job): Promise<Channel[]> {
  const length = via === "own-session" ? clients : urls.length;
  const open = async (url: string): Promise<Channel> => {
    if (via === "grpc") return grpc(url);
    if (via === "client" || via === "client-http") return library(url, token, via === "client" ? "auto" : "http");
    return session(url, token);
  };
  return Promise.all(Array.from({ length }, (_, at) => open(urls[at % urls.length] as string)));
}

async function session(url: string, token: string | null): Promise<Channel> {
  const opened = await Session.open(url, `Bearer ${token}`);
  if (!opened) throw new Error(`${url} did not accept a session`);
  return {
    ask: async ({ method, path, body }) => {
      const write = body !== null && { body, headers: { "idempotency-key": crypto.randomUUID() } };
      const response = await opened.request({ method, path, timeout_ms: 15_000, ...write });
      return response && response.status < 300 ? null : String(response?.status ?? "closed");
    },
    close: () => opened.close(),
  };
}

function library(url: string, token: string | null, transport: "auto" | "http"): Channel {
  const mpreg = connect({ edges: [url], token, transport, attempts: 1 });
  return {
    ask: ({ path, body }) => {
      const [key = ""] = path.slice("/api/state/".length).split("?");
      const input = { param: { key }, query: {}, header: {} };
      const answer =
        body === null
          ? mpreg.call(({ api }) => api.state[":key{[^]+}"].$get(input))
          : mpreg.call(({ api }) => api.state[":key{[^]+}"].$put({ ...input, json: JSON.parse(body) }));
      return answer.then(() => null, String);
    },
    close: () => undefined,
  };
}

/** Sends a request of etcd's JSON gateway as gRPC. Plain HTTP/2 leaves etcd more CPU time than a gRPC library would. */
function grpc(url: string): Channel {
  const connection = connectHttp2(url);
  return {
    ask: ({ body }) =>
      new Promise((resolve) => {
        const { key, value } = JSON.parse(body ?? "") as { key: string; value?: string };
        const message = Buffer.concat(value === undefined ? field(1, key) : [...field(1, key), ...field(2, value)]);
        const stream = connection.request({
          ":method": "POST",
          ":path": `/etcdserverpb.KV/${value === undefined ? "Range" : "Put"}`,
          "content-type": "application/grpc",
          te: "trailers",
        });
        stream.on("trailers", ({ "grpc-status": status }) => resolve(status === "0" ? null : `gRPC ${status}`));
        stream.on("error", ({ message: reason }) => resolve(reason));
        stream.on("close", () => resolve("no trailers"));
        stream.resume().end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
      }),
    close: () => connection.close(),
  };
}

/** Encodes a protobuf `bytes` field of fewer than 128 bytes. */
function field(number: number, base64: string): Buffer[] {
  const bytes = Buffer.from(base64, "base64");
  return [Buffer.of((number << 3) | 2, bytes.length), bytes];
}
