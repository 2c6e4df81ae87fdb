/**
 * The call `grpc.health.v1.Health/Check`. Its request and its response have one field each, so Node's HTTP/2 client is enough, and
 * the agent needs no gRPC library.
 */
import { connect, type IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { addAbortSignal } from "node:stream";

const SERVING_STATUSES = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
const GRPC_STATUS = { ok: "0", notFound: "5", unimplemented: "12" } as const;
/** Every gRPC message follows a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5;
/** Protobuf keys of field 1, as a string and as an enum. */
const SERVICE_KEY = 0x0a;
const STATUS_KEY = 0x08;
const MAX_RESPONSE_BYTES = 1_024;

interface GrpcResponse {
  readonly status: string | undefined;
  readonly message: Buffer;
}

/** The path of `url` names the gRPC service. Without a path, the server reports its overall health. Null means `SERVING`. */
export async function grpcHealthProblem(socket: Socket, url: string, signal: AbortSignal): Promise<string | null> {
  const { protocol, host, pathname } = new URL(url);
  const service = pathname.slice(1);
  const origin = `${protocol === "grpcs:" ? "https" : "http"}://${host}`;
  const response = await call(socket, origin, requestFor(service), signal).catch(() => null);
  signal.throwIfAborted();
  if (response?.status === undefined) return `${url} does not speak gRPC`;
  const { status, message } = response;
  if (status === GRPC_STATUS.unimplemented)
    return `${url} has no gRPC health service: add one, or check it with tcp://`;
  if (status === GRPC_STATUS.notFound) return `${url} does not know the gRPC service "${service}"`;
  if (status !== GRPC_STATUS.ok) return `gRPC status ${Number(status)} from ${url}`;
  // Protobuf omits a field whose value is 0.
  const serving = SERVING_STATUSES[message[0] === STATUS_KEY ? (message[1] ?? 0) : 0] ?? "UNKNOWN";
  return serving === "SERVING" ? null : `${url} reports ${serving}`;
}

async function call(socket: Socket, origin: string, request: Buffer, signal: AbortSignal): Promise<GrpcResponse> {
  const session = connect(origin, { createConnection: () => socket });
  const stream = session.request({
    ":method": "POST",
    ":path": "/grpc.health.v1.Health/Check",
    "content-type": "application/grpc",
    te: "trailers",
  });
  session.on("error", (error) => stream.destroy(error));
  let status: string | undefined;
  // A call that fails before its first message has its status in the headers.
  const readStatus = (headers: IncomingHttpHeaders): void => {
    status = headers["grpc-status"]?.toString();
  };
  stream.on("response", readStatus).on("trailers", readStatus).end(request);
  try {
    let body = Buffer.alloc(0);
    for await (const part of addAbortSignal(signal, stream)) {
      body = Buffer.concat([body, part as Buffer]);
      if (body.length > MAX_RESPONSE_BYTES) break;
    }
    return { status, message: body.subarray(PREFIX_BYTES) };
  } finally {
    session.destroy();
  }
}

function requestFor(service: string): Buffer {
  const name = Buffer.from(service);
  const message = Buffer.from([SERVICE_KEY, ...varint(name.length), ...name]);
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}
