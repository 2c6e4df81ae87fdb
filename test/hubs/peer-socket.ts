/** A scripted peer that authenticates, opens a link and sends whatever a test specifies. */
import { PeerTokens } from "../../durable-objects/links/index.ts";
import type { HubIdentity } from "../../hub-core/base/types.ts";
import { DecodeError } from "../../hub-core/base/wire/codec.ts";
import { decodeFrame, encodeFrames } from "../../hub-core/base/wire/frame.ts";
import type { Message, MessageOf } from "../../hub-core/base/wire/messages.ts";
import { HELLO_VERSION } from "../../hub-core/base/wire/versions.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import { until } from "../planet/local-planet.ts";
import { PEER_KEY, type Region, SOON } from "./region.ts";

const MAX_FRAME_BYTES = 65_536;

export const FEDERATION_NAME = "test-planet";

export class PeerSocket {
  /** The received frames and their decoded messages. */
  readonly frames: Uint8Array[] = [];
  readonly messages: Message[] = [];
  readonly closed: Promise<number>;
  readonly #waiting = new Map<number, () => void>();
  readonly #self: HubIdentity;
  readonly #socket: WebSocket;

  private constructor(self: HubIdentity, socket: WebSocket) {
    this.#self = self;
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("message", ({ data }) => this.#received(new Uint8Array(data as ArrayBuffer)));
    this.closed = new Promise((resolve) => socket.addEventListener("close", ({ code }) => resolve(code)));
  }

  static async open(region: Region, hub: string, self: HubIdentity): Promise<PeerSocket> {
    const { hubId, region: home, tier } = self;
    const tokens = new PeerTokens({ federation: FEDERATION_NAME, keys: [PEER_KEY], self: hubId, region: home, tier });
    const { token } = await tokens.issue(hub, crypto.randomUUID(), Date.now());
    // Node's WebSocket accepts headers, although the standard type does not.
    const Connect = WebSocket as unknown as new (
      url: string,
      options: { headers: Record<string, string> },
    ) => WebSocket;
    const headers = { authorization: `Bearer ${token}` };
    const socket = new Connect(`ws://${region.url.host}/peer/${hub}`, { headers });
    const peer = new PeerSocket(self, socket);
    await new Promise((resolve, reject) => {
      socket.addEventListener("open", resolve);
      socket.addEventListener("error", () => reject(new Error(`${hub} takes no link`)));
    });
    return peer;
  }

  greet(versions: { oldestVersion: number; newestVersion: number }): void {
    this.say({ kind: "hello", ...versions, hub: this.#self, incarnation: 1, instance: 4_711 }, HELLO_VERSION);
  }

  say(message: Message, version: number): void {
    const options = { version, maxBytes: MAX_FRAME_BYTES, compression: false };
    for (const frame of encodeFrames([message], options).frames) this.#socket.send(frame);
  }

  sendBytes(bytes: Uint8Array<ArrayBuffer>): void {
    this.#socket.send(bytes);
  }

  heard<K extends Message["kind"]>(kind: K): Promise<MessageOf<K>> {
    return until(`a ${kind}`, SOON, async () =>
      this.messages.find((message): message is MessageOf<K> => message.kind === kind),
    );
  }

  /** Resolves with the answer to the ping of that number, as it arrives. */
  acked(seq: number): Promise<void> {
    return new Promise((resolve) => this.#waiting.set(seq, resolve));
  }

  /** Protocol version of each frame so far. */
  versions(): number[] {
    return this.frames.map((frame) => frame[1] ?? 0);
  }

  close(): void {
    this.#socket.close();
  }

  #received(frame: Uint8Array): void {
    this.frames.push(frame);
    const messages = decodeFrame(frame, MAX_FRAME_BYTES, RECORD_KINDS);
    if (messages instanceof DecodeError) return;
    this.messages.push(...messages);
    for (const message of messages) if (message.kind === "ack") this.#waiting.get(message.seq)?.();
  }
}
