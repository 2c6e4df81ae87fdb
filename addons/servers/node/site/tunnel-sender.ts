/** Sends one attempt to a tunnelled cluster, through the gateway of this machine. */
import { isTunnelHost, tunnelIndex } from "../../../../hub-core/base/network/endpoint-address.ts";
import { Body, NO_BYTES } from "../../../../infra/base/http/body.ts";
import type {
  AnswerHead,
  Exchange,
  OriginAnswer,
  OriginRequest,
  Sender,
} from "../../../../infra/base/http/messages.ts";
import type { TunnelLink } from "../../../../infra/base/runtime/workerd-config.ts";
import type { Target } from "../../../../lib/proxy/candidates.ts";
import { Unsent } from "../../../../lib/proxy/transport.ts";
import { listOf, pairsOf, receiveBody, sendBody, socketOf } from "../../../tunnels/agent/tunnel-streams.ts";
import { objectName } from "../../../tunnels/gateway/calls.ts";
import { throughAnyObject } from "../../../tunnels/protocol/attempt.ts";
import type { Multiplexer } from "../../../tunnels/protocol/multiplexer.ts";
import { type Fault, type RequestHead, type ResponseHead, TunnelError } from "../../../tunnels/protocol/protocol.ts";
import { linkTo } from "./site-link.ts";

export interface Gateway extends TunnelLink {
  /** The token of the site feed. */
  readonly key: string;
}

interface Attempt extends Pick<RequestHead, "servername" | "ca"> {
  readonly namespace: string;
  readonly target: Target;
  readonly needsProof: boolean;
}

export function tunnelSender(gateway: Gateway | undefined, { namespace, target, needsProof, ...tls }: Attempt): Sender {
  if (!gateway) throw new Unsent("this node has no gateway");
  const { key, port } = gateway;
  const url = `http://127.0.0.1:${port}`;
  const endpoint = tunnelIndex(target.url);
  const send = (request: OriginRequest): Exchange => {
    const { method, path, headers, body, isHttp2, mayLeave } = request;
    const host = headers.get("host");
    // A stream carries either an upload or an upgraded connection, and an upgrade is only an offer (RFC 9110 §7.8).
    if (body instanceof Body) for (const name of ["upgrade", "connection"]) headers.delete(name);
    const isUpgrade = headers.has("upgrade");
    const head: RequestHead = {
      endpoint,
      kind: isUpgrade ? "websocket" : body ? "body" : "bodiless",
      method,
      host: host === null || isTunnelHost(host) ? null : host,
      path,
      headers: pairsOf(headers),
      verbatim: isHttp2 ? "http2" : "http1",
      body: isUpgrade && body ? (body as Uint8Array).toBase64() : undefined,
      ...tls,
    };
    let current: Exchange | undefined;
    let isCancelled = false;
    let stopWaiting = (): void => undefined;
    const call = async (index: number, isProbe: boolean): Promise<OriginAnswer | Fault> => {
      if (isCancelled) return "refused";
      const object = objectName(namespace, target.cluster_id, index);
      const streams = await new Promise<Multiplexer | null>((resolve) => {
        stopWaiting = () => resolve(null);
        void linkTo(url, key, object).then(resolve);
      });
      if (!streams || isCancelled || mayLeave?.() === false) return "closed";
      current = exchange(streams, isProbe ? { ...head, kind: "probe", headers: [] } : head, request);
      return current.answer.catch(faultFor);
    };
    return {
      answer: throughAnyObject({ method, isStream: body instanceof Body, needsProof }, call),
      cancel() {
        isCancelled = true;
        stopWaiting();
        current?.cancel();
      },
    };
  };
  return { send };
}

function faultFor(error: unknown): Fault {
  return error instanceof TunnelError ? error.fault : error instanceof Unsent ? "closed" : "broken";
}

function exchange(streams: Multiplexer, asked: RequestHead, { body: upload, interim }: OriginRequest): Exchange {
  const stream = streams.open(asked);
  let body: Body | undefined;
  stream.onInterim = (head) => interim?.(answerHead(head, 100, 199));
  if (asked.kind === "body" && upload)
    sendBody(upload instanceof Body ? upload : Body.of(upload as Buffer), stream, "end");
  const receive = async (): Promise<OriginAnswer> => {
    try {
      const given = await stream.head();
      const isUpgraded = given.status === 101 && asked.kind === "websocket";
      const head = answerHead(given, isUpgraded ? 101 : 200, 999);
      body = isUpgraded ? Body.of(NO_BYTES) : receiveBody(stream, () => stream.close());
      return { ...head, body, socket: isUpgraded ? socketOf(stream) : null };
    } catch (error) {
      stream.reset();
      throw error;
    }
  };
  return {
    answer: receive(),
    cancel() {
      if (body?.isOver) return;
      stream.reset();
      body?.fail(new Error("the request was cancelled"));
    },
  };
}

/** No HTTP parser has seen what an agent sends. Throws if it could add a line or a response to the visitor's connection. */
function answerHead({ status, reason, headers: given }: ResponseHead, least: number, most: number): AnswerHead {
  const headers = listOf(given, reason === undefined);
  const isValid = Number.isInteger(status) && status >= least && status <= most && /^[\t -\xff]*$/.test(reason ?? "");
  if (!isValid || !/^\d+$/.test(headers.get("content-length") ?? "0"))
    throw new Error("the agent's response is invalid");
  return { status, reason: reason ?? "", headers };
}
