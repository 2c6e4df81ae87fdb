/** An HTTP/2 server behind a network that delays bytes, and can lose its connections without closing them. */
import { once } from "node:events";
import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";

export class DistantOrigin {
  /** The calls to `/held`, whose bodies the test writes. All others get `ok`. */
  readonly held: ServerHttp2Stream[] = [];
  readonly frames = { ping: 0, remoteSettings: 0 };
  /** The ends at which the network reads from the callers, and from the server. */
  readonly near: Socket[] = [];
  readonly far: Socket[] = [];

  async listen(port: number, delayMs: number): Promise<string> {
    const server = createHttp2Server().on("stream", (stream: ServerHttp2Stream, head) => {
      stream.on("error", () => undefined).resume();
      stream.respond({ "content-type": "application/grpc" });
      if (head[":path"] !== "/held") return void stream.end("ok");
      this.held.push(stream);
      stream.write("held");
    });
    server.on("session", (session) => {
      for (const frame of ["ping", "remoteSettings"] as const) session.on(frame, () => this.frames[frame]++);
    });
    const pass = (from: Socket, to: Socket): Socket =>
      from
        .setNoDelay()
        .on("data", (bytes) => setTimeout(() => to.write(bytes), delayMs))
        .on("error", () => undefined);
    const network = createServer((near) => {
      const far = connect((server.address() as AddressInfo).port, "127.0.0.1");
      this.near.push(pass(near, far));
      this.far.push(pass(far, near));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    await once(network.listen(port, "127.0.0.1"), "listening");
    onTestFinished(() => {
      for (const socket of [...this.near, ...this.far]) socket.destroy();
      for (const each of [server, network]) each.close();
    });
    return `http://127.0.0.1:${(network.address() as AddressInfo).port}`;
  }

  /** The server gets nothing more on the connections that are open now. */
  lose(): void {
    for (const socket of this.near) socket.pause();
  }
}
