/**
 * The least that a replicated write costs on this runtime. The leader stores a client's frame as one row and passes it
 * on. Each follower stores it and acknowledges it. Reads take the same way without the row. There are no keys, tokens,
 * elections or audit records.
 */
import { DurableObject } from "cloudflare:workers";

interface Env {
  readonly HUB: DurableObjectNamespace;
  /** The followers' URLs as JSON. Only the leader has any. */
  readonly FOLLOWERS: string;
}

export class HubObject extends DurableObject<Env> {
  readonly #followers: WebSocket[] = [];
  readonly #uncommitted = new Map<string, { readonly client: WebSocket; readonly frame: string; copies: number }>();
  #index = 0;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS log (id INTEGER PRIMARY KEY, entry TEXT)");
    void ctx.blockConcurrencyWhile(async () => {
      for (const url of JSON.parse(env.FOLLOWERS) as string[]) {
        const socket = (await fetch(url, { headers: { upgrade: "websocket" } })).webSocket as WebSocket;
        socket.accept();
        socket.addEventListener("message", ({ data }) => this.#acknowledged(String(data)));
        this.#followers.push(socket);
      }
    });
  }

  override fetch(): Response {
    const { 0: client, 1: server } = new WebSocketPair();
    this.ctx.acceptWebSocket(server);
    // Like a session, the socket is not compressed.
    return new Response(null, { status: 101, webSocket: client, headers: { "sec-websocket-extensions": "none" } });
  }

  override webSocketMessage(socket: WebSocket, frame: string): void {
    if (frame.includes('"PUT"')) this.ctx.storage.sql.exec("INSERT INTO log (entry) VALUES (?)", frame);
    if (this.#followers.length === 0) return socket.send(frame.slice(0, frame.indexOf(" ")));
    const index = String(++this.#index);
    this.#uncommitted.set(index, { client: socket, frame, copies: 1 });
    for (const follower of this.#followers) follower.send(`${index} ${frame}`);
  }

  override webSocketClose(socket: WebSocket): void {
    socket.close();
  }

  #acknowledged(index: string): void {
    const entry = this.#uncommitted.get(index);
    if (!entry || 2 * ++entry.copies <= this.#followers.length + 1) return;
    this.#uncommitted.delete(index);
    const requests = JSON.parse(entry.frame) as { readonly id: number }[];
    entry.client.send(JSON.stringify(requests.map(({ id }) => ({ id, status: 200, headers: {}, body: "{}" }))));
  }
}

export default {
  fetch: (request, { HUB }) => HUB.getByName("bare").fetch(request),
} satisfies ExportedHandler<Env>;
