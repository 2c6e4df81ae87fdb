/** The part of gRPC and protobuf that the comparison needs for etcd, on plain HTTP/2. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";

/** Each message follows a compression flag and its length in 32 bits. */
const PREFIX_BYTES = 5;
const LENGTH_DELIMITED = 2;

export class Grpc {
  readonly #session: ClientHttp2Session;

  constructor(url: string) {
    // Each open call reports the connection's error too.
    this.#session = connect(url).on("error", () => undefined);
  }

  call(path: string, ...fields: Buffer[]): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let status: unknown;
      this.#open(path)
        .on("data", (chunk: Buffer) => chunks.push(chunk))
        .on("trailers", (trailers) => {
          status = trailers["grpc-status"];
        })
        .on("error", reject)
        .on("close", () => {
          if (status === "0") resolve(Buffer.concat(chunks).subarray(PREFIX_BYTES));
          else reject(new Error(`${path} ended with the gRPC status ${status}`));
        })
        .end(framed(fields));
    });
  }

  async *stream(path: string, ...fields: Buffer[]): AsyncGenerator<Buffer> {
    const stream = this.#open(path);
    stream.write(framed(fields));
    let rest = Buffer.alloc(0);
    for await (const chunk of stream) {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= PREFIX_BYTES) {
        const end = PREFIX_BYTES + rest.readUInt32BE(1);
        if (rest.length < end) break;
        yield rest.subarray(PREFIX_BYTES, end);
        rest = rest.subarray(end);
      }
    }
  }

  close(): void {
    this.#session.destroy();
  }

  #open(path: string): ClientHttp2Stream {
    return this.#session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
    });
  }
}

function framed(fields: readonly Buffer[]): Buffer {
  const frame = Buffer.concat([Buffer.alloc(PREFIX_BYTES), ...fields]);
  frame.writeUInt32BE(frame.length - PREFIX_BYTES, 1);
  return frame;
}

/** Encodes a flag, or a text or message of fewer than 128 bytes. */
export function field(number: number, value: true | string | Buffer): Buffer {
  if (value === true) return Buffer.of(number << 3, 1);
  const bytes = Buffer.from(value);
  return Buffer.concat([Buffer.of((number << 3) | LENGTH_DELIMITED, bytes.length), bytes]);
}

/** Returns the texts at a path of field numbers. The messages must have no fixed-width fields. */
export function textsAt(message: Buffer, [number, ...inner]: readonly number[]): string[] {
  if (number === undefined) return [message.toString()];
  const texts: string[] = [];
  let at = 0;
  const varint = (): number => {
    const byte = message.readUInt8(at++);
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  };
  while (at < message.length) {
    const tag = varint();
    const length = varint();
    if ((tag & 7) !== LENGTH_DELIMITED) continue;
    if (tag >> 3 === number) texts.push(...textsAt(message.subarray(at, at + length), inner));
    at += length;
  }
  return texts;
}
